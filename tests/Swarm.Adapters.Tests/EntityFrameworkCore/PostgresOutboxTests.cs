// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.Versioning;
using System.Transactions;
using Microsoft.EntityFrameworkCore;

namespace Swarm.EntityFrameworkCore.Tests;

/// <summary>Each test has its own server, which listens only on a socket in the test's directory.</summary>
[Level(TestLevel.Long)]
[Needs(Programs)]
[SupportedOSPlatform("linux")]
public sealed class PostgresOutboxTests : OutboxTests
{
    private const string Programs = "/usr/lib/postgresql";

    private bool _runs;
    private string _user = "postgres";

    private string Data => Path.Combine(Folder.FullName, "data");

    public override async ValueTask InitializeAsync()
    {
        File.SetUnixFileMode(Folder.FullName, (UnixFileMode)0b1_111_111_111);
        await RunAsync("initdb", "--no-sync", "--auth=trust", "--username=postgres", Data);
        await StartDatabaseAsync();
        await base.InitializeAsync();
    }

    // CAP#118 and #1521
    [Fact]
    [Level(TestLevel.Smoke)]
    public Task TransactionScope_OnlyTheCompletedOneStoresItsJob() =>
        UseAsync(
            static async (db, jobs) =>
            {
                foreach (string name in new[] { "rolled back", "unsaved", "completed" })
                {
                    using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
                    await jobs.EnqueueAsync(new Mail(name), new() { UniqueKey = name });
                    await (name == "unsaved" ? Task.CompletedTask : db.SaveChangesAsync());
                    if (name == "completed")
                    {
                        scope.Complete();
                    }
                }

                Assert.Equal(
                    ["completed"],
                    await db.Database.SqlQuery<string>($"SELECT \"JobKey\" FROM shop.swarm_job_outbox").ToListAsync()
                );
            }
        );

    [Fact]
    public async Task RowLevelSecurityOnTheOutbox_IsRejectedAndReported_UntilItIsDisabled()
    {
        await AsSuperuserAsync(
            """
            CREATE ROLE app LOGIN;
            GRANT USAGE ON SCHEMA shop TO app;
            GRANT ALL ON shop.swarm_job_outbox TO app;
            ALTER TABLE shop.swarm_job_outbox ENABLE ROW LEVEL SECURITY;
            CREATE POLICY tenant ON shop.swarm_job_outbox USING (current_setting('app.tenant', true) IS NOT NULL);
            """
        );

        Exception error = await Assert.ThrowsAsync<InvalidOperationException>(EnqueueAsync);
        Assert.Contains("Row-level security", error.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<InvalidOperationException>(EnqueueAsync);
        await StartHostAsync();
        await WaitForHealthAsync("Row-level security");

        await AsSuperuserAsync("ALTER TABLE shop.swarm_job_outbox DISABLE ROW LEVEL SECURITY");
        await WaitForHealthAsync(null);
        await EnqueueAsync();

        Task EnqueueAsync() => UseAsync(static (_, jobs) => jobs.EnqueueAsync(new Mail("a")));

        async Task AsSuperuserAsync(string sql)
        {
            _user = "postgres";
            await UseAsync((db, _) => db.Database.ExecuteSqlRawAsync(sql));
            _user = "app";
        }
    }

    protected override void UseDatabase(DbContextOptionsBuilder options) =>
        options.UseNpgsql($"Host={Data};Username={_user};Database=shop");

    protected override async Task StartDatabaseAsync()
    {
        await RunAsync("pg_ctl", "start", "-w", "-D", Data, "-l", Path.Combine(Data, "log"), "-o", $"-h '' -k {Data}");
        _runs = true;
    }

    protected override async Task StopDatabaseAsync()
    {
        await (_runs ? RunAsync("pg_ctl", "stop", "-w", "-D", Data, "-m", "fast") : Task.CompletedTask);
        _runs = false;
    }

    // PostgreSQL refuses to run as root.
    private async Task RunAsync(string name, params string[] arguments)
    {
        string program = Directory.GetDirectories(Programs).Select(version => Path.Combine(version, "bin", name)).Last(File.Exists);
        string[] command = Environment.IsPrivilegedProcess
            ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", program, .. arguments]
            : [program, .. arguments];
        using Process process = Process.Start(
            new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = Folder.FullName, RedirectStandardOutput = true }
        )!;
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }
}
