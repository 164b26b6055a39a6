"""The collations of each character set, as listed by MariaDB 10.11 and 11.8, and by MySQL.

The configuration checks use them. MariaDB's depend on its version, and an unknown one counts as the newest.
"""

from functools import cache
from typing import Final

from galera_swarm.settings.charsets import DEFAULT_COLLATIONS

Version = tuple[int, int, int]

NEWEST: Final[Version] = (999, 0, 0)
#: The first MariaDB releases with the Unicode 14 collations, and with MySQL 8's collation names.
UNICODE_14: Final[Version] = (10, 10, 1)
NAMES_OF_MYSQL_8: Final[Version] = (11, 4, 5)

_UNICODE: Final = frozenset({"ucs2", "utf8mb3", "utf8mb4", "utf16", "utf32"})
_LANGUAGES: Final = [
    "croatian",
    "czech",
    "danish",
    "esperanto",
    "estonian",
    "german2",
    "hungarian",
    "icelandic",
    "latvian",
    "lithuanian",
    "persian",
    "polish",
    "roman",
    "romanian",
    "sinhala",
    "slovak",
    "slovenian",
    "spanish",
    "spanish2",
    "swedish",
    "turkish",
    "vietnamese",
]
#: Collations other than the default, the binary one and the per-language ones.
_FURTHER: Final = {
    "cp1250": "croatian_ci czech_cs polish_ci",
    "cp1251": "bulgarian_ci general_cs ukrainian_ci",
    "cp1257": "lithuanian_ci",
    "latin1": "danish_ci general_ci general_cs german1_ci german2_ci spanish_ci",
    "latin2": "croatian_ci czech_cs hungarian_ci",
    "latin7": "estonian_cs general_cs",
    "ucs2": "general_mysql500_ci",
    "utf8mb3": "general_mysql500_ci",
}
#: MySQL 8's language codes, and MariaDB's names for them in its Unicode 14 collations.
_OF_MYSQL_8: Final = {
    "": "",
    **{"cs_": "czech_", "da_": "danish_", "de_pb_": "german2_", "eo_": "esperanto_", "es_": "spanish_"},
    **{"es_trad_": "spanish2_", "et_": "estonian_", "hr_": "croatian_", "hu_": "hungarian_"},
    **{"is_": "icelandic_", "la_": "roman_", "lt_": "lithuanian_", "lv_": "latvian_", "pl_": "polish_"},
    **{"ro_": "romanian_", "sk_": "slovak_", "sl_": "slovenian_", "sv_": "swedish_", "tr_": "turkish_"},
    "vi_": "vietnamese_",
}
_OF_MYSQL_8_ALONE: Final = ("bg_", "bs_", "gl_", "mn_cyrl_", "nb_", "nn_", "ru_", "sr_latn_")


@cache
def of_mariadb(charset: str, version: Version = NEWEST) -> frozenset[str]:
    """Return the collations that this release of MariaDB has for a character set."""
    if charset == "binary":
        return frozenset({"binary"})
    default = DEFAULT_COLLATIONS[charset].removeprefix(f"{charset}_")
    found = _of_both(charset) | {default.replace("_ci", "_nopad_ci"), "nopad_bin"}
    if charset in _UNICODE:
        found |= {"croatian_mysql561_ci", "myanmar_ci", "thai_520_w2"}
        found |= {"unicode_nopad_ci", "unicode_520_nopad_ci"}
        if version >= UNICODE_14:
            found |= {
                f"uca1400_{language}{pad}{accents}_{case}"
                for language in ("", *(f"{language}_" for language in _LANGUAGES))
                for pad in ("", "nopad_")
                for accents in ("ai", "as")
                for case in ("ci", "cs")
            }
    if version >= NAMES_OF_MYSQL_8 and charset in ("utf8mb3", "utf8mb4"):
        found |= {"general1400_as_ci"}
        found |= _unicode_9(*_OF_MYSQL_8) if charset == "utf8mb4" else set()
    return frozenset(f"{charset}_{name}" for name in found)


@cache
def of_mysql(charset: str, _version: Version = NEWEST) -> frozenset[str]:
    """Return the collations that MySQL 8 has for a character set, and Percona XtraDB Cluster with it."""
    if charset == "binary":
        return frozenset({"binary"})
    if charset == "gb18030":
        return frozenset({"gb18030_bin", "gb18030_chinese_ci", "gb18030_unicode_520_ci"})
    found = _of_both(charset)
    if charset == "utf8mb3":
        found |= {"tolower_ci"}
    if charset == "utf8mb4":
        found |= _unicode_9(*_OF_MYSQL_8, *_OF_MYSQL_8_ALONE)
        found |= {"ja_0900_as_cs", "ja_0900_as_cs_ks", "zh_0900_as_cs"}
    return frozenset(f"{charset}_{name}" for name in found)


def counterpart(collation: str, version: Version) -> str | None:
    """Return the equivalent of a MySQL 8 collation in this release of MariaDB; None for any other name."""
    language, unicode_9, kind = collation.removeprefix("utf8mb4_").rpartition("0900_")
    if not unicode_9 or collation not in of_mysql("utf8mb4"):
        return None
    if kind == "bin":
        return "utf8mb4_nopad_bin"
    if version < UNICODE_14:
        return "utf8mb4_unicode_520_nopad_ci" if kind.endswith("ci") else "utf8mb4_nopad_bin"
    return f"utf8mb4_uca1400_{_OF_MYSQL_8.get(language, '')}nopad_{kind.removesuffix('_ks')}"


def _of_both(charset: str) -> set[str]:
    found = {DEFAULT_COLLATIONS[charset].removeprefix(f"{charset}_"), "bin"}
    found |= set(_FURTHER.get(charset, "").split())
    if charset in _UNICODE:
        found |= {f"{language}_ci" for language in _LANGUAGES} | {"unicode_ci", "unicode_520_ci"}
    return found


def _unicode_9(*languages: str) -> set[str]:
    kinds = {f"{language}0900_{kind}" for language in languages for kind in ("ai_ci", "as_cs")}
    return kinds | {"0900_as_ci", "0900_bin"}
