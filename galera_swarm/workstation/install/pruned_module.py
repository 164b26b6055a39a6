"""Patches Go dependencies while setup builds Pulumi or a plugin: a package is emptied or extended."""

import json
import shutil
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from galera_swarm.workstation.errors import ToolError


@dataclass(frozen=True)
class LeftOut:
    """Empties `package` of the module `dependency`. It must be imported only for its side effects."""

    dependency: str
    package: str

    def apply(self, package: Path) -> None:
        """Empty a copy of the package."""
        for file in package.glob("*.go"):
            file.unlink()
        (package / "empty.go").write_text(f"package {package.name}\n")


@dataclass(frozen=True)
class Extended:
    """`package`, below the module `dependency`, with one more file of Go: `source`.

    `statement` is inserted into `file` in front of the text `before`.
    """

    dependency: str
    package: str
    source: str
    file: str
    before: str
    statement: str

    def apply(self, package: Path) -> None:
        """Extend a copy of the package. Raises ToolError if the dependency has changed."""
        text = (package / self.file).read_text("utf-8")
        if text.count(self.before) != 1:
            message = f"{self.dependency} has changed: {self.file} must contain `{self.before}` once"
            raise ToolError(message)
        (package / self.file).write_text(
            text.replace(self.before, f"{self.statement}\n{self.before}"), "utf-8"
        )
        (package / "extension.go").write_text(self.source, "utf-8")


Change = LeftOut | Extended


@contextmanager
def pruned(module: Path, sources: Mapping[Change, Path]) -> Iterator[str]:
    """Yield the flag that makes Go build the module in directory `module` with these patched dependencies.

    Each dependency is copied out of the module cache, since Go allows no files to be replaced there.
    """
    with TemporaryDirectory(prefix="galera-swarm-") as directory:
        modfile = Path(directory, "go.mod")
        lines = [(module / "go.mod").read_text("utf-8")]
        for number, (change, source) in enumerate(sources.items()):
            copy = Path(directory, str(number))
            shutil.copytree(source, copy, copy_function=shutil.copyfile)
            change.apply(copy / change.package)
            # For paths, Go's string syntax is the same as JSON's.
            place = json.dumps(str(copy), ensure_ascii=False)
            lines.append(f"replace {change.dependency} => {place}\n")
        modfile.write_text("\n".join(lines), "utf-8")
        shutil.copyfile(module / "go.sum", modfile.with_suffix(".sum"))
        yield f"-modfile={modfile}"
