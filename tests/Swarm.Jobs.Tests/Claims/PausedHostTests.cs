// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Hosting;

namespace Swarm.Jobs.Tests;

/// <summary>
/// Pauses a host process during a job. That process is the test executable, running the same test with an environment variable set.
/// </summary>
[Level(TestLevel.Long)]
[Needs("kill")]
public sealed class PausedHostTests : IDisposable
{
    private const string HomeVariable = "SWARM_TEST_PAUSED_HOST";
    private const string Job = "invoices";

    private static readonly string[] Sql =
    [
        .. RepositoryFile
            .Read("docs/guides/locks-and-leader-election.md")
            .Split("```sql")
            .Skip(1)
            .Select(static part => part.Split("```")[0]),
    ];

    private readonly LogRecorder _log = new();
    private readonly ConcurrentQueue<string> _printed = new();

    public void Dispose() => _log.Dispose();

    [Fact]
    public async Task Job_ProcessContinuesAfterItsReplacement_IsRejectedByTheDatabase()
    {
        if (Environment.GetEnvironmentVariable(HomeVariable) is { } shared)
        {
            await RunOldHostAsync(shared);
            return;
        }

        using var temporary = new TemporaryDirectory();
        string home = Directory.CreateDirectory(temporary.At("home")).FullName;
        using SqliteConnection database = Open(home);
        Execute(database, Sql[0] + "CREATE TABLE invoices (author TEXT, number BIGINT);");
        using IHost manager = Build(home, "manager", static _ => throw new InvalidOperationException("the job must run on a worker"));
        await manager.StartAsync();
        SwarmNode first = manager.Services.GetRequiredService<SwarmNode>();
        await File.WriteAllLinesAsync(
            Path.Combine(home, "join"),
            [first.Manager!.ManagerStatuses.Members[0].Addr, NodeWorld.TokensOf(first).Worker]
        );
        IJobManager jobs = manager.Services.GetRequiredService<IJobManager>();

        using Process old = StartOldHost(home);
        try
        {
            await PrintsAsync("has a lease");
            EnqueueResult added = await manager.Services.GetRequiredService<IJobSchedules>().TriggerAsync(Job);
            Task run = jobs.WaitAsync(added.Id);
            await PrintsAsync("old: accepted");
            await SignalAsync(old, "STOP");

            using IHost other = Build(home, "other", job => Task.FromResult(Write(home, job, "new")));
            await other.StartAsync();
            await run.WaitAsync(TestLimits.Hang);

            await old.StandardInput.WriteLineAsync("write again");
            await SignalAsync(old, "CONT");
            await PrintsAsync("late: ");

            Assert.Contains("late: rejected", _printed);
            Assert.Equal(0, Execute(database, "DELETE FROM invoices WHERE author = 'late'"));
            Assert.NotEqual(
                0,
                Execute(
                    database,
                    "DELETE FROM invoices WHERE author = 'new' AND number > (SELECT MAX(number) FROM invoices WHERE author = 'old')"
                )
            );
            await other.StopAsync();
        }
        finally
        {
            old.Kill();
            await old.WaitForExitAsync();
        }

        await manager.StopAsync();
    }

    private static SqliteConnection Open(string home)
    {
        var database = new SqliteConnection($"Data Source={home}/invoices.db;Pooling=False");
        database.Open();
        return database;
    }

    private static int Execute(SqliteConnection database, string sql, long term = 0, string author = "")
    {
        using SqliteCommand command = database.CreateCommand();
        command.CommandText = sql;
        command.Parameters.AddWithValue("@term", term);
        command.Parameters.AddWithValue("@author", author);
        return command.ExecuteNonQuery();
    }

    private static string Write(string home, JobAttempt job, string author)
    {
        using SqliteConnection database = Open(home);
        using SqliteTransaction transaction = database.BeginTransaction();
        if (Execute(database, Sql[1], job.FencingToken) == 0)
        {
            return $"{author}: rejected";
        }

        Execute(database, "INSERT INTO invoices VALUES (@author, @term)", job.FencingToken, author);
        transaction.Commit();
        return $"{author}: accepted";
    }

    private static async Task SignalAsync(Process process, string signal)
    {
        using Process kill = Process.Start("kill", [$"-{signal}", $"{process.Id}"]);
        await kill.WaitForExitAsync();
        Assert.Equal(0, kill.ExitCode);
    }

    // The attempt ignores its token, like code that is paused between a check and a write. The host stops when its standard input closes.
    private async Task RunOldHostAsync(string home)
    {
        Task resumed = Task.Run(Console.ReadLine);
        using IHost host = Build(home, "old", async job =>
        {
            Console.WriteLine(Write(home, job, "old"));
            await resumed;
            Console.WriteLine(Write(home, job, "late"));
        });
        await host.StartAsync();
        await host.Services.GetRequiredService<IJobManager>().ResumeKindAsync(Job);
        Console.WriteLine("has a lease");
        await resumed;
        await Task.Run(Console.ReadLine);
        await host.StopAsync();
    }

    private Process StartOldHost(string home)
    {
        string program = Path.ChangeExtension(typeof(PausedHostTests).Assembly.Location, null);
        Process process = Process.Start(
            new ProcessStartInfo(program, ["--filter-trait", "Level=Long", "--filter-class", typeof(PausedHostTests).FullName!])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                Environment = { [HomeVariable] = home },
            }
        )!;
        process.OutputDataReceived += (_, e) => _printed.Enqueue(e.Data ?? "");
        process.BeginOutputReadLine();
        return process;
    }

    private Task PrintsAsync(string start) =>
        Eventually.TrueAsync(
            () => _printed.Any(line => line.StartsWith(start, StringComparison.Ordinal)),
            () => string.Join('\n', _printed.Concat(_log.Lines.TakeLast(60))),
            $"the process prints '{start}'"
        );

    private IHost Build(string home, string name, Func<JobAttempt, Task> work)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders().AddProvider(_log);
        builder
            .Services.AddSingleton(work)
            .AddSwarmNode(node =>
            {
                node.Hostname = name;
                node.StateDirectory = Path.Combine(home, name);
                if (name != "manager")
                {
                    string[] join = File.ReadAllLines(Path.Combine(home, "join"));
                    node.Cluster.JoinAddress = join[0];
                    node.Cluster.JoinToken = join[1];
                }
            })
            .AddSchedule<Invoices>(Job, "0 0 29 2 *")
            .AddJobQueue("default", queue => queue.Concurrency = name == "manager" ? 0 : 1);
        return builder.Build();
    }

    private sealed class Invoices(Func<JobAttempt, Task> work) : IJobHandler
    {
        public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken) => work(attempt);
    }
}
