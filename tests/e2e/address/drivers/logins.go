// Argument: what follows the password in a DSN. Logs in once for each password on stdin, and prints the user or the error.
package main

import (
	"bufio"
	"database/sql"
	"fmt"
	"os"

	_ "github.com/go-sql-driver/mysql"
)

func main() {
	for passwords := bufio.NewScanner(os.Stdin); passwords.Scan(); {
		var answer string
		database, err := sql.Open("mysql", "app:"+passwords.Text()+os.Args[1])
		if err == nil {
			err = database.QueryRow("SELECT CURRENT_USER()").Scan(&answer)
			database.Close()
		}
		if err != nil {
			answer = err.Error()
		}
		fmt.Println(answer)
	}
}
