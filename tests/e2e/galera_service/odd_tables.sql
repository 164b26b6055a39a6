CREATE DATABASE odd CHARACTER SET utf8mb4
CREATE TABLE odd.article (id INT PRIMARY KEY, FTS_DOC_ID BIGINT UNSIGNED NOT NULL, body VARCHAR(100) NOT NULL, UNIQUE KEY FTS_DOC_ID_INDEX (FTS_DOC_ID), FULLTEXT KEY words (body))
INSERT INTO odd.article SELECT seq, seq, CONCAT('garden topic', seq) FROM odd.seq_1_to_1600
UPDATE odd.article SET body = 'corrected orchard notes', FTS_DOC_ID = 1601 WHERE id = 1
SET STATEMENT time_zone = 'SYSTEM' FOR CREATE TABLE odd.defaults (id INT PRIMARY KEY, a VARCHAR(9) NOT NULL DEFAULT 'a😀''?', u VARCHAR(3) CHARSET utf16 DEFAULT '😀', l VARCHAR(3) CHARSET latin1 DEFAULT X'81e9', b BINARY(3) DEFAULT X'ff0080', f FLOAT DEFAULT 1.2345678, t TEXT DEFAULT 'b😀', ts TIMESTAMP NOT NULL DEFAULT '2020-01-01 12:00:00', hidden CHAR(2) INVISIBLE DEFAULT '😀' COMMENT ' DEFAULT ''?''')
INSERT INTO odd.defaults (id) VALUES (1)
CREATE TABLE odd.labels (id INT PRIMARY KEY, e ENUM('😀', '😁', 'it''s', '?') DEFAULT '😁', s SET('👍', '👎', 'é') DEFAULT '👎,é', raw ENUM(X'ff', X'fe') CHARSET binary, wide ENUM('😀', 'a') CHARSET utf16) COLLATE utf8mb4_bin
INSERT INTO odd.labels VALUES (1, '😀', '👍,👎', X'fe', '😀'), (2, '?', '', NULL, 'a')
CREATE TABLE odd.days (id INT PRIMARY KEY, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED)
INSERT INTO odd.days (id, at) VALUES (1, '2026-03-01 00:30:00')
CREATE TABLE odd.author (id INT PRIMARY KEY, name VARCHAR(30) NOT NULL)
CREATE TABLE odd.genre (id INT PRIMARY KEY)
CREATE TABLE odd.book (id INT PRIMARY KEY, author INT NOT NULL, genre INT, CONSTRAINT by_author FOREIGN KEY (author) REFERENCES odd.author (id) ON DELETE CASCADE, CONSTRAINT of_genre FOREIGN KEY (genre) REFERENCES odd.genre (id))
CREATE TABLE odd.prize (id INT PRIMARY KEY, author INT NOT NULL, CONSTRAINT for_author FOREIGN KEY (author) REFERENCES odd.author (id))
CREATE TRIGGER odd.trimmed BEFORE INSERT ON odd.author FOR EACH ROW BEGIN SET NEW.name = TRIM(NEW.name); SET NEW.name = CONCAT(NEW.name, '\\'); END
INSERT INTO odd.author VALUES (1, 'Ash'), (2, 'Birch')
INSERT INTO odd.book VALUES (1, 1, NULL), (2, 2, NULL)
INSERT INTO odd.prize VALUES (1, 1)
