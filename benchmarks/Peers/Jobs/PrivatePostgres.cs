// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Npgsql;

namespace Peers;

/// <summary>A temporary PostgreSQL server on loopback, run from Debian's package.</summary>
/// <param name="isReplicated">Matches three Swarm hosts: two standbys, commits flushed by two of three servers, and TLS.</param>
internal sealed class PrivatePostgres(bool isReplicated) : IDisposable
{
    private const string Versions = "/usr/lib/postgresql";
    private const int Standbys = 2;

    private readonly string _programs = FindPrograms();
    private readonly string _directory = Path.GetFullPath(Path.Combine(BenchmarkDisk.Root, $"peers-{Guid.NewGuid():N}"));
    private readonly List<string> _servers = [];
    private string _connection = "";

    private static string Owner => Environment.IsPrivilegedProcess ? "postgres" : Environment.UserName;

    private string Data => Path.Combine(_directory, "data");

    /// <summary>Starts the server, and returns its connection string.</summary>
    public string Start()
    {
        // Pass the password to the hosts through the environment, because other users could read it from a command line.
        string password = RandomNumberGenerator.GetHexString(32);
        Environment.SetEnvironmentVariable("PGPASSWORD", password);
        Run("install", "-d", "-m", "700", "-o", Owner, _directory);
        string passwordFile = Path.Combine(_directory, "password");
        File.WriteAllText(passwordFile, password);
        RunPostgres("initdb", Data, "--username=bench", "--auth=md5", $"--pwfile={passwordFile}", "--no-locale", "--encoding=UTF8");

        // Each of the three hosts has a pool of up to 100 connections.
        File.AppendAllLines(
            Path.Combine(Data, "postgresql.conf"),
            [
                "listen_addresses = '127.0.0.1'",
                "unix_socket_directories = ''",
                "max_connections = 400",
                "fsync = on",
                "synchronous_commit = on",
            ]
        );
        if (isReplicated)
        {
            InstallCertificate();
            File.AppendAllLines(Path.Combine(Data, "postgresql.conf"), ["ssl = on", "synchronous_standby_names = 'ANY 1 (*)'"]);
        }

        int port = StartServer(Data);
        _connection = $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres";
        if (isReplicated)
        {
            _connection += ";SSL Mode=Require";
            StartStandbys($"host=127.0.0.1 port={port} user=bench sslmode=require");
        }

        return _connection;
    }

    /// <summary>Throws if a replicated server has lost a standby or has an unencrypted connection.</summary>
    public void VerifyReplication()
    {
        if (isReplicated && !HasEncryptedQuorum())
        {
            throw new IOException($"pg_stat_replication and pg_stat_ssl do not show {Standbys} quorum standbys and only TLS connections");
        }
    }

    public void Dispose()
    {
        foreach (string data in _servers.Where(static server => File.Exists(Path.Combine(server, "postmaster.pid"))))
        {
            RunPostgres("pg_ctl", data, "stop", "--wait", "--mode=immediate");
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

    // Returns the server's port.
    private int StartServer(string data)
    {
        int port = Loopback.FindPort();
        string log = $"{data}.log";
        _servers.Add(data);
        try
        {
            RunPostgres("pg_ctl", data, "start", "--wait", $"--log={log}", $"--options=-p {port}");
        }
        catch (IOException e) when (File.Exists(log))
        {
            throw new IOException($"PostgreSQL did not start: {File.ReadAllText(log)}", e);
        }

        return port;
    }

    private void StartStandbys(string primary)
    {
        for (int i = 0; i < Standbys; i++)
        {
            string data = Path.Combine(_directory, $"standby-{i}");
            RunPostgres("pg_basebackup", data, $"--dbname={primary}", "--write-recovery-conf", "--checkpoint=fast");
            StartServer(data);
        }

        // A standby reports that it has started before it connects to the primary.
        var time = Stopwatch.StartNew();
        while (!HasEncryptedQuorum() && time.Elapsed < TimeSpan.FromSeconds(30))
        {
            Thread.Sleep(100);
        }

        VerifyReplication();
    }

    private bool HasEncryptedQuorum()
    {
        string query = $"""
            SELECT count(*) = {Standbys} AND (SELECT bool_and(ssl) FROM pg_stat_ssl)
            FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)
            WHERE state = 'streaming' AND sync_state = 'quorum'
            """;
        using var connection = new NpgsqlConnection($"{_connection};Pooling=false");
        connection.Open();
        using var command = new NpgsqlCommand(query, connection);
        return command.ExecuteScalar() is true;
    }

    private void InstallCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        Install("server.crt", certificate.ExportCertificatePem());
        Install("server.key", key.ExportPkcs8PrivateKeyPem());

        void Install(string name, string content)
        {
            string file = Path.Combine(_directory, name);
            File.WriteAllText(file, content);
            Run("install", "-m", "600", "-o", Owner, file, Data);
        }
    }

    private void RunPostgres(string program, string data, params string[] arguments)
    {
        // PostgreSQL refuses to run as root, and its TLS clients fail if they cannot read the home directory.
        string[] user = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] : [];
        Run([.. user, "env", $"HOME={_directory}", Path.Combine(_programs, program), $"--pgdata={data}", .. arguments]);
    }
}
