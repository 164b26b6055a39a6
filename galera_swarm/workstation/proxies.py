"""Makes the proxy variables mean the same to every program, and keeps this machine's own calls off the proxy.

apt and gRPC read only the lower-case names, Go prefers the upper-case ones, and few programs know
`all_proxy`.
"""

from collections.abc import Mapping

#: Pulumi's processes and the sandbox's API are on loopback. The Docker provider gives the last name to the
#: daemon that it reaches over SSH.
_DIRECT = ("127.0.0.1", "localhost", "::1", "docker.example.com")


def proxy_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables to set on top of this environment; none if it names no proxy."""

    def either_case(name: str) -> str:
        return environment.get(name) or environment.get(name.upper(), "")

    if not any(map(either_case, ("http_proxy", "https_proxy", "all_proxy", "grpc_proxy"))):
        return {}
    fallback = either_case("all_proxy") if either_case("all_proxy").startswith("http") else ""
    variables = {
        spelling: proxy
        for name in ("http_proxy", "https_proxy")
        for spelling in (name, name.upper())
        if spelling not in environment and (proxy := either_case(name) or fallback)
    }
    exceptions = _hosts(environment.get("no_proxy", ""), environment.get("NO_PROXY", ""), *_DIRECT)
    # Python honours `*` only if it stands alone, and gRPC never does.
    variables["no_proxy"] = variables["NO_PROXY"] = "*" if "*" in exceptions else ",".join(exceptions)
    variables["no_grpc_proxy"] = ",".join(_hosts(environment.get("no_grpc_proxy", ""), *exceptions))
    return variables


def _hosts(*lists: str) -> list[str]:
    return list(dict.fromkeys(host for text in lists for host in text.replace(",", " ").split()))
