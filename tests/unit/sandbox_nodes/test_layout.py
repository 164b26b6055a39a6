"""Names and paths."""

from pathlib import Path

from galera_swarm.sandbox.nodes.layout import Layout, checkout_layout, layout_of


def test_the_id_follows_from_the_checkouts_real_path(tmp_path: Path) -> None:
    real, link = tmp_path / "real", tmp_path / "link"
    real.mkdir()
    link.symlink_to(real)
    assert Layout(real).sandbox_id == Layout(link).sandbox_id
    assert Layout(real).sandbox_id != Layout(tmp_path).sandbox_id


def test_everything_that_is_written_lies_below_the_state_directory(tmp_path: Path) -> None:
    layout = Layout(tmp_path)
    paths = [value for name in dir(Layout) if isinstance(value := getattr(layout, name, None), Path)]
    assert len(paths) > 10
    assert all(path == tmp_path or path.is_relative_to(tmp_path / ".sandbox") for path in paths)


def test_the_checkout_is_the_directory_above_the_package() -> None:
    assert (checkout_layout().checkout / "galera_swarm" / "sandbox" / "nodes" / "layout.py").is_file()


def test_a_worktree_shares_the_sandbox_that_it_links_to(tmp_path):
    main, worktree, moved = (tmp_path.resolve() / name for name in ("main", "worktree", "moved"))
    for directory in (main / ".sandbox", worktree, moved, tmp_path / "large-disk"):
        directory.mkdir(parents=True)
    (main / "Pulumi.yaml").touch()
    (worktree / ".sandbox").symlink_to(main / ".sandbox")
    (moved / ".sandbox").symlink_to(tmp_path / "large-disk")

    assert layout_of(worktree) == layout_of(main) == Layout(main)
    assert layout_of(moved) == Layout(moved)
