"""The bootstrap permit in the volume, and how init scripts are prepared for the server."""

import gzip
import lzma
import re
import shutil
import subprocess

import pytest

from galera_swarm.settings import collations
from tests.unit.services.galera.shell import Shell

MYSQL = """-- MySQL dump 10.13  Distrib 8.0.36, for Linux (x86_64)
SET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ '3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5,
4e11fa47-71ca-11e1-9e33-c80aa9429562:1-7';
CHANGE REPLICATION SOURCE TO SOURCE_LOG_FILE='binlog.000002', SOURCE_LOG_POS=157;
CREATE TABLE `t` (`n` varchar(9) COLLATE utf8mb4_0900_as_cs) COLLATE=utf8mb4_0900_ai_ci;
ALTER TABLE `t` ADD `b` char(1) COLLATE utf8mb4_0900_bin, ADD `d` char(1) COLLATE utf8mb4_de_pb_0900_ai_ci;
INSERT INTO `t` VALUES ('utf8mb4_0900_ai_ci');
"""


def permit(shell: Shell, text: str = "permit-1\n") -> None:
    (shell.keep / "birth" / "initdb.d").mkdir(parents=True, exist_ok=True)
    (shell.keep / "birth" / "initdb.d" / "1.sql").write_text("SELECT 1;")
    (shell.keep / "birth" / "permit").write_text(text)


class TestPermit:
    def test_a_failure_withdraws_the_permit_and_records_why(self, shell: Shell) -> None:
        permit(shell, "permit-1\ndigest\n")
        output = shell.run(
            'load_permit; install_data() { failure="no room" && return 1; };'
            'create_initial_data permit-1; echo "$?"; load_permit; noted "$run_dir/permit" none'
        )
        assert output.splitlines()[-2:] == ["1", "none"]
        assert "failed: no room" in output
        refused = shell.keep / "refused"
        assert (refused / "reason").read_text() == "no room\n"
        assert (refused / "permit").read_text() == "permit-1\ndigest\n"
        assert {path.name for path in shell.keep.iterdir()} == {"peers", "refused"}
        assert {path.name for path in refused.iterdir()} == {"permit", "reason"}, "a dump takes room"

    @pytest.mark.skipif(not shutil.which("zstd"), reason="needs zstd")
    @pytest.mark.parametrize(
        ("text", "reason"),
        [
            ("\n", "is empty"),
            (MYSQL, "is a truncated dump"),
            (f"{MYSQL}-- Dump completed\n", ""),
            ("DO 1;", ""),
        ],
        ids=["empty", "truncated", "complete", "no dump"],
    )
    def test_an_incomplete_dump_in_zstd_is_refused(self, shell: Shell, text: str, reason: str) -> None:
        permit(shell)
        packed = subprocess.run(["zstd"], input=text.encode(), capture_output=True, check=True).stdout
        (shell.keep / "birth" / "initdb.d" / "2.sql.zst").write_bytes(packed)
        shell.peers.program("zstd", f'exec {shutil.which("zstd")} "$@"')
        output = shell.run(
            "install_data() { :; }; run_init_scripts() { :; }; create_initial_data permit-1; :"
        )
        assert (shell.keep / "newborn").exists() == (not reason)
        assert (f"the init script 2.sql.zst {reason}" in output) == bool(reason)

    def test_a_kill_during_the_withdrawal_causes_no_retry(self, shell: Shell) -> None:
        permit(shell)
        (shell.keep / "birth" / "reason").write_text("no room\n")
        assert shell.run('load_permit; noted "$run_dir/permit" none') == "none"
        assert (shell.keep / "refused" / "reason").exists()

    def test_a_new_permit_after_a_failure_is_used(self, shell: Shell) -> None:
        """An earlier release does not know about failures, and writes the permit as it always did."""
        (shell.keep / "refused").mkdir()
        (shell.keep / "refused" / "reason").write_text("no room\n")
        permit(shell)
        found = "install_data() { :; }; run_init_scripts() { :; }"
        assert shell.run(
            f'load_permit; {found}; create_initial_data "$(noted "$run_dir/permit")"; place_initial_data'
        ).endswith("(permit permit-1)")
        assert not (shell.keep / "refused").exists()
        assert (shell.data / "galera-swarm-birth").read_text() == "permit-1\n"

    def test_scripts_that_arrive_meanwhile_are_not_mixed_with_the_old(self, shell: Shell) -> None:
        permit(shell, "permit-1\nold\n")
        for status in (0, 1):
            offer = f"printf 'permit-1\\nnew{status}\\n' >\"$keep_dir/birth/permit\""
            replaced = f"run_init_scripts() {{ {offer}; return {status}; }}"
            output = shell.run(
                f'install_data() {{ :; }}; {replaced}; create_initial_data permit-1; echo "$?"'
            )
            assert output.splitlines()[-2:] == [
                "galera-swarm: Initial bootstrap: the init scripts have changed; starting again",
                "1",
            ]
            assert not (shell.keep / "newborn").exists()
            assert (shell.keep / "birth" / "permit").exists()


class TestScripts:
    def test_scripts_run_in_name_order_and_the_images_last(self, shell: Shell) -> None:
        given, image = shell.keep / "birth" / "initdb.d", shell.peers.root / "image"
        given.mkdir(parents=True)
        image.mkdir()
        for name in ("b 1.SQL", "a.sh", "B.sql", "10.sql", "9.sql"):
            (given / name).touch()
        (image / "0.sql").touch()
        find = 'scripts=(); find_init_scripts; printf "%s\\n" "${scripts[@]##*/}"'
        for _ in range(2):  # the second try finds the links of the first
            assert shell.run(find).splitlines() == ["10.sql", "9.sql", "B.sql", "a.sh", "b 1.SQL", "0.sql"]
        assert (image / "a.sh").resolve() == given / "a.sh", (
            "scripts name each other by the image's directory"
        )

    @pytest.mark.parametrize("pack", [bytes, gzip.compress, lzma.compress])
    def test_compression_is_detected_by_content(self, shell: Shell, pack: object) -> None:
        if pack is lzma.compress and not shutil.which("xz"):
            pytest.skip("the members' images have xz, but this machine does not")
        (shell.data / "dump.sql").write_bytes(pack(b"SELECT 1;\n"))  # type: ignore[operator]
        assert shell.run('decompress "$data_dir/dump.sql"') == "SELECT 1;"

    def test_a_dump_of_mysql_is_adapted_line_by_line(self, shell: Shell) -> None:
        (shell.data / "dump.sql").write_text(MYSQL)
        lines = shell.run('adapt_dump "$data_dir/dump.sql"', stdin=MYSQL).splitlines()
        assert lines == [
            "-- MySQL dump 10.13  Distrib 8.0.36, for Linux (x86_64)",
            "",
            "",
            "CHANGE MASTER TO MASTER_LOG_FILE='binlog.000002', MASTER_LOG_POS=157;",
            "CREATE TABLE `t` (`n` varchar(9) COLLATE utf8mb4_uca1400_nopad_as_cs)"
            " COLLATE=utf8mb4_uca1400_nopad_ai_ci;",
            "ALTER TABLE `t` ADD `b` char(1) COLLATE utf8mb4_nopad_bin,"
            " ADD `d` char(1) COLLATE utf8mb4_uca1400_german2_nopad_ai_ci;",
            "INSERT INTO `t` VALUES ('utf8mb4_0900_ai_ci');",
        ]

    def test_gtids_on_one_line_do_not_take_the_next_statement_with_them(self, shell: Shell) -> None:
        (shell.data / "dump.sql").write_text(MYSQL)
        dump = "DO 1;\nSET @@GLOBAL.GTID_PURGED='3e11fa47:1-5';\nCREATE DATABASE `shop`;\n"
        assert shell.run('adapt_dump "$data_dir/dump.sql"', stdin=dump) == "DO 1;\n\nCREATE DATABASE `shop`;"

    def test_collations_have_the_names_that_the_check_offers(self, shell: Shell) -> None:
        (shell.data / "dump.sql").write_text(MYSQL)
        theirs = sorted(
            name for name in collations.of_mysql("utf8mb4") if re.search("_0900_a[is]_c[is]$", name)
        )
        known = collations.of_mariadb("utf8mb4")
        ours = shell.run('adapt_dump "$data_dir/dump.sql"', stdin="\n".join(theirs)).splitlines()
        for name, adapted in zip(theirs, ours, strict=True):
            wanted = collations.counterpart(name, collations.NEWEST)
            assert adapted == (wanted if name in known else adapted), name

    @pytest.mark.parametrize(
        ("text", "creates"),
        [
            (
                "CREATE DATABASE /*!32312 IF NOT EXISTS*/ `shop` /*!40100 DEFAULT CHARACTER SET latin1 */;",
                True,
            ),
            ("create schema shop;", True),
            ("DROP DATABASE shop; CREATE DATABASE shop;", True),
            ("mysql -e 'CREATE DATABASE shop'", True),
            ("CREATE DATABASE shop_test;", False),
            ("CREATE DATABASE `old shop2`;", False),
            ("-- CREATE DATABASE shop;", False),
            ("USE shop;", False),
        ],
    )
    def test_the_database_is_not_created_if_a_script_creates_it(
        self, shell: Shell, text: str, creates: bool
    ) -> None:
        for name in ("shop", "shop$1"):
            script = f"creates_database '{name}' && echo yes || echo no"
            assert shell.run(script, stdin=text.replace("shop", name)) == ("yes" if creates else "no")


class TestErrorMessages:
    @pytest.mark.parametrize(
        ("output", "shown"),
        [
            ("++ mysql -uroot '-pp'\\''q'", "++ mysql -uroot '-p***'"),
            ("it is p'q and p'q.", "it is *** and ***."),
            (
                "near 'IDENTIFIED BY 'geheim' REQUIRE' at line 1",
                "near 'IDENTIFIED BY '***' REQUIRE' at line 1",
            ),
            (
                'near \'identified via ed25519 using password("ge\\"heim")',
                'near \'identified via ed25519 using password("***")',
            ),
            ("MASTER_PASSWORD='ge''heim', b='x'", "MASTER_PASSWORD='***', b='x'"),
            ("Access denied for user 'root'@'localhost' (using password: YES)", None),
            ("Unknown table 'shop.password'", None),
        ],
    )
    @pytest.mark.parametrize("awk", [awk for awk in ("gawk", "mawk") if shutil.which(awk)])
    def test_passwords_are_masked(self, shell: Shell, output: str, shown: str | None, awk: str) -> None:
        (shell.peers.root / "secrets" / "galera_root_password").write_text("p'q\n")
        assert shell.run(f'awk() {{ {awk} "$@"; }}; mask_secrets', stdin=output + "\n") == (shown or output)

    def test_error_lines_are_preferred(self, shell: Shell) -> None:
        (shell.peers.root / "secrets" / "galera_root_password").write_text("geheim\n")
        log = shell.data / "log"
        log.write_text("a\nERROR 1046 (3D000) at line 16: No database selected\nb\n")
        assert shell.run(f"last_errors {log}") == "ERROR 1046 (3D000) at line 16: No database selected"
        log.write_text("one\n\n1.sh: line 4: nosuch: command not found\n")
        assert shell.run(f"last_errors {log}") == "one\n1.sh: line 4: nosuch: command not found"
        log.write_text("")
        assert shell.run(f"last_errors {log}") == "it printed nothing"


class TestTimeZones:
    """Loading time zones in a cluster that was created without any."""

    #: Fails once per line of the file `refusals`, has no zones, and records its input.
    FAKE_CLIENT = """
        if [[ -s $run_dir/refusals ]]; then
            sed -i 1d "$run_dir/refusals"; echo "ERROR 1047 (08S01): not ready" >&2; exit 1
        fi
        if [[ $* == *COUNT* ]]; then echo 0; else cat >>"$run_dir/given"; fi
    """

    def load(self, shell: Shell, refusals: int) -> str:
        shell.peers.program("mariadb", self.FAKE_CLIENT)
        shell.peers.program("mariadb-tzinfo-to-sql", "echo 'INSERT the zones;'")
        (shell.peers.root / "secrets" / "galera_root_password").write_text("word\n")
        (shell.run_dir / "refusals").write_text("no\n" * refusals)
        return shell.run("server_pid=$$; pause() { :; }; load_time_zones")

    def test_a_server_that_is_not_ready_is_asked_again(self, shell: Shell) -> None:
        assert "Loaded the image's time zones" in self.load(shell, refusals=2)
        assert (shell.run_dir / "given").read_text().count("INSERT the zones;") == 1
        assert not (shell.keep / "zones").exists()

    def test_a_server_that_keeps_refusing_is_reported_with_its_error(self, shell: Shell) -> None:
        output = self.load(shell, refusals=99)
        assert "Could not load the time zones" in output
        assert "ERROR 1047" in output

    def test_former_names_are_linked_and_then_missed_until_they_are_loaded(self, shell: Shell) -> None:
        zones = shell.peers.root / "zones"
        (zones / "Europe").mkdir(parents=True)
        (zones / "Europe" / "Kyiv").write_text("rules")
        (zones / "CET").write_text("its own")
        links = "L Europe/Kyiv Old/Kiev\nL Europe/Kyiv CET\nL Missing Other\n"
        (zones / "tzdata.zi").write_text(f"# version 2026a\nZ Europe/Kyiv 2 - EET\n{links}")
        shell.run("link_former_time_zones; link_former_time_zones")
        assert [(zones / name).read_text() for name in ("Old/Kiev", "CET")] == ["rules", "its own"]
        assert not (zones / "Other").is_symlink()
        asking = "lacks_time_zone_names $'{}' && echo lacks || echo complete"
        assert shell.run(asking.format(r"CET\nOld/Kiev2")) == "lacks"
        assert shell.run(asking.format(r"CET\nOld/Kiev")) == "complete"
