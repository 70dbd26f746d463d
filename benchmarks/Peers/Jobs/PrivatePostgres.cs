// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Security.Cryptography;

namespace Peers;

/// <summary>A temporary server of Debian's PostgreSQL, on loopback.</summary>
internal sealed class PrivatePostgres : IDisposable
{
    private const string Versions = "/usr/lib/postgresql";

    private readonly string _programs = FindPrograms();
    private readonly string _directory = Path.GetFullPath(Path.Combine(BenchmarkDisk.Root, $"peers-{Guid.NewGuid():N}"));

    private string Data => Path.Combine(_directory, "data");

    /// <summary>Starts the server, and returns its connection string.</summary>
    public string Start()
    {
        // The hosts inherit the password. Other users could read it in their arguments.
        string password = RandomNumberGenerator.GetHexString(32);
        Environment.SetEnvironmentVariable("PGPASSWORD", password);
        Run("install", "-d", "-m", "700", "-o", Environment.IsPrivilegedProcess ? "postgres" : Environment.UserName, _directory);
        string passwordFile = Path.Combine(_directory, "password");
        File.WriteAllText(passwordFile, password);
        RunPostgres("initdb", "--username=bench", "--auth=md5", $"--pwfile={passwordFile}", "--no-locale", "--encoding=UTF8");

        // Each of the three hosts has a pool of up to 100 connections.
        int port = Loopback.FindPort();
        File.AppendAllLines(
            Path.Combine(Data, "postgresql.conf"),
            [
                "listen_addresses = '127.0.0.1'",
                $"port = {port}",
                "unix_socket_directories = ''",
                "max_connections = 400",
                "fsync = on",
                "synchronous_commit = on",
            ]
        );
        string log = Path.Combine(_directory, "log");
        try
        {
            RunPostgres("pg_ctl", "start", "--wait", $"--log={log}");
        }
        catch (IOException e) when (File.Exists(log))
        {
            throw new IOException($"PostgreSQL did not start: {File.ReadAllText(log)}", e);
        }

        return $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres";
    }

    public void Dispose()
    {
        if (File.Exists(Path.Combine(Data, "postmaster.pid")))
        {
            RunPostgres("pg_ctl", "stop", "--wait", "--mode=immediate");
        }

        if (Directory.Exists(_directory))
        {
            Directory.Delete(_directory, recursive: true);
        }
    }

    private static string FindPrograms()
    {
        string[] found = Directory.Exists(Versions) ? Directory.GetFiles(Versions, "initdb", SearchOption.AllDirectories) : [];
        return Path.GetDirectoryName(found.Max(StringComparer.Ordinal))
            ?? throw new IOException("PostgreSQL is missing. Run 'eng/checks/bench.sh peers' as root, which installs it");
    }

    private static void Run(params string[] command)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(command[0], command[1..]) { RedirectStandardOutput = true, WorkingDirectory = "/" }
        )!;
        process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0)
        {
            throw new IOException($"'{string.Join(' ', command)}' has failed. Its error is above");
        }
    }

    private void RunPostgres(string program, params string[] arguments)
    {
        // PostgreSQL does not run as root.
        string[] user = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
        Run([.. user, Path.Combine(_programs, program), $"--pgdata={Data}", .. arguments]);
    }
}
