// SPDX-License-Identifier: Apache-2.0
using Microsoft.Data.Sqlite;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the examples in the guides about cluster work.</summary>
public sealed class WorkDocumentTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("work-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Theory]
    [InlineData("docs/guides/background-services.md", "sends mails", "replica 3 sends mails")]
    [InlineData("docs/guides/locks-and-leader-election.md", "LeaderContext term", "creates invoices in term ")]
    [InlineData("docs/guides/deploy-your-application.md", "version: \"1.4.0\"", "hello from version 1.4.0")]
    [InlineData("docs/guides/autoscaling.md", "perReplica: 50", "replica 3 sends mails")]
    public async Task Example_DoesWhatThePageSays(string document, string words, string expected)
    {
        string printed = await DocumentedCode.RunAsync(
            document,
            words,
            DocumentedCode.StateIn($"{_home}/node"),
            ("await builder.Build().RunAsync();", RunUntil(expected))
        );

        Assert.Contains(expected, printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Service_WithASecret_StartsWhenTheSecretExists()
    {
        const string Expected = "mail.example gets a password of 8 bytes";
        const string CreateSecret = """
            await host.StartAsync();
            var secret = new Swarm.Api.SecretSpec
            {
                Annotations = new Swarm.Api.Annotations { Name = "smtp" },
                Data = Google.Protobuf.ByteString.CopyFromUtf8("password"),
            };
            if (Console.IsFirstRun) await host.Services.GetRequiredService<Swarm.Client.SwarmClient>().Secrets.CreateAsync(secret);
            """;
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/background-services.md",
            "work.Secret(",
            DocumentedCode.StateIn($"{_home}/node"),
            (
                "await builder.Build().RunAsync();",
                RunUntil(Expected).Replace("await host.StartAsync();", CreateSecret, StringComparison.Ordinal)
            )
        );

        Assert.Equal(Expected, printed.Trim());
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task HttpClient_ReachesTheOwnerOfAKey()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/keyed-work.md",
            "AddKeyedWork<Device>",
            DocumentedCode.StateIn($"{_home}/node"),
            ("await app.StartAsync();", "app.Urls.Add(\"http://127.0.0.1:0\"); await app.StartAsync();")
        );

        Assert.Contains("pump-7 is connected", printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Job_WithASchedule_CanBeStartedAtOnce()
    {
        const string Run = """
            using IHost host = builder.Build();
            await host.StartAsync();
            EnqueueResult added = await host.Services.GetRequiredService<IJobSchedules>().TriggerAsync("invoices");
            await host.Services.GetRequiredService<IJobManager>().WaitAsync(added.Id);
            await host.StopAsync();
            """;
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/schedules.md",
            "AddSchedule<Invoices>",
            DocumentedCode.StateIn($"{_home}/node"),
            ("await builder.Build().RunAsync();", Run)
        );

        Assert.StartsWith("creates invoices with the fencing token ", printed, StringComparison.Ordinal);
    }

    [Theory]
    [Level(TestLevel.Smoke)]
    [InlineData("docs/guides/job-queue.md", "AddJob<SendMail, MailHandler>", "sent the mail of order 7")]
    [InlineData("docs/guides/job-concurrency.md", "AddJob<Sync, SyncHandler>", "the small tenant has not waited")]
    [InlineData("docs/guides/job-batches.md", "AddJob<Resize, AlbumHandler>", "publishes 2 pictures, 0 have failed\nannounces summer")]
    [InlineData("docs/guides/job-queue.md", "AddJobMiddleware<TenantMiddleware>", "creates the report of acme")]
    [InlineData("docs/guides/schedules.md", "AddJob<Digest, DigestHandler>", "sends the digest of acme")]
    [InlineData("docs/guides/locks-and-leader-election.md", "AddLocks()", "imports with the fencing token ")]
    public async Task QueueAndLock_DoWhatThePageSays(string page, string words, string expected)
    {
        string printed = await DocumentedCode.RunAsync(page, words, DocumentedCode.StateIn($"{_home}/node"));

        Assert.StartsWith(expected, printed, StringComparison.Ordinal);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task History_HasTheJobThatHasSucceeded()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/job-retries-and-monitoring.md",
            "IJobManager",
            DocumentedCode.StateIn($"{_home}/node")
        );

        Assert.Matches(@"^backup:\w+ took \d+ ms on .+\n1 succeeded in 24 hours", printed);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Broadcast_ItsExamplesRun()
    {
        const string Page = "docs/guides/scale-out-aspnet-core.md";
        const string StartAndStop = """
            app.Urls.Add("http://127.0.0.1:0");
            await app.StartAsync();
            Console.WriteLine("listens");
            await app.StopAsync();
            await app.DisposeAsync();
            """;

        string hub = await DocumentedCode.RunAsync(
            Page,
            "AddSwarmBackplane",
            DocumentedCode.StateIn($"{_home}/1"),
            ("await app.RunAsync();", StartAndStop)
        );
        string cache = await DocumentedCode.RunAsync(Page, "WithSwarmBackplane", DocumentedCode.StateIn($"{_home}/2"));
        string own = await DocumentedCode.RunAsync(
            Page,
            "AddBroadcast",
            DocumentedCode.StateIn($"{_home}/3"),
            ("await host.WaitForShutdownAsync();", StopAfter("reloads"))
        );

        Assert.Equal("listens\nthe price is 12\nreloads dark-mode\n", hub + cache + own);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task FailedImport_TellsTheUser()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/job-retries-and-monitoring.md",
            "AddJobFailureHandler<Import, ImportFailed>",
            DocumentedCode.StateIn($"{_home}/node"),
            ("await host.WaitForShutdownAsync();", StopAfter("tells the user"))
        );

        Assert.Matches("^imports apples\nimports pears\ntells the user: .*row 3 is empty", printed);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task OutboxOfEntityFramework_RunsTheJobOfACommitBeforeTheStart()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/outbox.md",
            "AddJobOutbox<ShopDb>",
            ("shop.db", $"{_home}/shop.db"),
            DocumentedCode.StateIn($"{_home}/node"),
            ("await host.RunAsync();", "await host.StartAsync();" + StopAfter("sends the mail"))
        );

        Assert.StartsWith("sends the mail of order ", printed, StringComparison.Ordinal);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task ProgramWithoutANode_Enqueues()
    {
        string cluster = $$"""
            var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder(args);
            builder.Services.AddSwarmNode(node => { node.StateDirectory = "{{_home}}/node"; node.Addresses.Listen = "127.0.0.1:0"; }).AddLocks();
            using var host = builder.Build();
            await host.StartAsync();
            await (await host.Services.GetRequiredService<IClusterLocks>().AcquireAsync("ready")).DisposeAsync();
            if (Console.IsFirstRun) (await host.Services.GetRequiredService<SwarmClient>().Clients.CreateRestrictedAsync("importer"))
                .Save("{{_home}}/importer.swarm");
            var services =
            """;
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/job-concurrency.md",
            "AddSwarmJobClient",
            ("importer.swarm", $"{_home}/importer.swarm"),
            ("var services =", cluster),
            ("{job?.State}\");", "{job?.State}\"); await host.StopAsync();")
        );

        Assert.Equal("Added, and Waiting", printed.Trim());
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task HangfirePort_Enqueues_CancelsById_AndShowsTheLastRun()
    {
        const string Run = """
            app.Urls.Add("http://127.0.0.1:0");
            await app.StartAsync();
            using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
            static string Text(HttpResponseMessage response) =>
                new StreamReader(response.EnsureSuccessStatusCode().Content.ReadAsStream()).ReadToEnd();
            var results = app.Services.GetRequiredService<IJobManager>();
            await results.WaitAsync(Text(await http.PostAsync("/mail/7", null)));
            Console.WriteLine(Text(await http.DeleteAsync("/jobs/" + Text(await http.PostAsync("/mail/8?minutes=60", null)))));
            Console.WriteLine(Text(await http.DeleteAsync("/jobs/1234")));
            await results.WaitAsync(Text(await http.PostAsync("/schedules/cleanup", null)));
            Console.WriteLine(await http.GetStringAsync("/schedules"));
            await http.GetStringAsync("/swarm/");
            await app.StopAsync();
            await app.DisposeAsync();
            """;
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/move-from-hangfire.md",
            "CronDialect.Hangfire",
            ("CreateBuilder(args)", $"CreateBuilder([.. args, \"--environment=Development\", \"--Swarm:StateDirectory={_home}/node\"])"),
            ("await app.RunAsync();", Run)
        );

        Assert.Matches("^confirmed order 7\nChanged\nNotFound\n.*cleanup.*Succeeded", printed);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task QuartzPort_SetsAndTriggersASchedule()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/move-from-hangfire.md",
            "CronDialect.Quartz",
            ("Builder(args)", $"Builder([.. args, \"--Swarm:StateDirectory={_home}/node\"])"),
            ("await host.WaitForShutdownAsync();", StopAfter("synced"))
        );

        Assert.StartsWith("synced news for sync/news", printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HangfirePort_Middleware_PassesTheJobOn()
    {
        const string Start = "await System.Threading.Tasks.Task.CompletedTask;";
        const string Run = """
            await new StatusMiddleware(new LoggerFactory().CreateLogger<StatusMiddleware>())
                .HandleAsync(new JobContext("mail", new JobAttempt()), async (context, _) => Console.WriteLine($"{context.Job}"), default);
            """;

        string printed = await DocumentedCode.RunAsync("docs/guides/move-from-hangfire.md", "class StatusMiddleware", (Start, Run));

        Assert.Equal("mail", printed.Trim());
    }

    [Fact]
    public async Task KeyedWork_AfterARestart_ContinuesAtItsCheckpoint()
    {
        // The second line of output shows that the first page's checkpoint was saved.
        Task<string> RunAsync() =>
            DocumentedCode.RunAsync(
                "docs/guides/keyed-work.md",
                "AddKeyedWork<TenantSync>",
                DocumentedCode.StateIn($"{_home}/node"),
                ("await host.WaitForShutdownAsync();", StopAfter("\\nacme.com imports page"))
            );

        Assert.StartsWith("acme.com imports page 1\n", await RunAsync(), StringComparison.Ordinal);
        Assert.DoesNotContain("page 1\n", await RunAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task SharedConfig_IsChanged_TheMonitorFires()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/scale-out-aspnet-core.md",
            "AddSharedConfig",
            DocumentedCode.StateIn($"{_home}/node"),
            ("CreateBuilder(args)", "CreateBuilder([.. args, \"--urls=http://127.0.0.1:0\"])"),
            ("await host.WaitForShutdownAsync();", $"if (Console.IsFirstRun) {{ {StopAfter("sale: True")} }} else await host.StopAsync();")
        );

        Assert.Contains("sale: True", printed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Probes_OfASingleHost_BecomeReady()
    {
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/kubernetes.md",
            "MapSwarmProbes",
            ("CreateBuilder(args)", $"CreateBuilder([.. args, \"--urls=http://127.0.0.1:0\", \"--Swarm:StateDirectory={_home}/node\"])"),
            (
                "await app.RunAsync();",
                $$"""
                await app.StartAsync();
                using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
                using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
                using var limit = new CancellationTokenSource({{TestLimits.HangSeconds}}000);
                while (!(await http.GetAsync("/health/ready")).IsSuccessStatusCode)
                {
                    await timer.WaitForNextTickAsync(limit.Token);
                }

                Console.WriteLine(await http.GetStringAsync("/health/live"));
                await app.StopAsync();
                await app.DisposeAsync();
                """
            )
        );

        Assert.Equal("live", printed.Trim());
    }

    [Fact]
    public async Task Outbox_RelayEndsBeforeItsDelete_EachCommittedOrderHasOneRequest()
    {
        string page = await File.ReadAllTextAsync(Path.Combine(Tool.Root, "docs/guides/outbox.md"));
        using SqliteConnection database = OpenDatabase();
        Execute(database, page.Split("```sql")[1].Split("```")[0]);
        Execute(database, "BEGIN; INSERT INTO outbox VALUES (1), (2); COMMIT; BEGIN; INSERT INTO outbox VALUES (3); ROLLBACK;");

        // The first relay cannot write, so it stops after its first request.
        string program = $$"""
            var builder = Host.CreateApplicationBuilder();
            builder.Services.AddSwarmNode(node => node.StateDirectory = "{{_home}}/node").AddJob<SendMail, Handler>();
            using IHost host = builder.Build();
            await host.StartAsync();
            var manager = host.Services.GetRequiredService<IJobManager>();
            await manager.PauseKindAsync("sendmail");
            foreach (string mode in new[] { "ReadOnly", "ReadWrite" })
            {
                using var orders = new Microsoft.Data.Sqlite.SqliteConnection("{{database.ConnectionString}};Mode=" + mode);
                orders.Open();
                await RelayAsync(orders, host.Services.GetRequiredService<IJobClient>(), default).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Console.WriteLine(string.Join(' ', (await manager.ListAsync()).Select(r => r.UniqueKey)));
            }

            await host.StopAsync();
            """;
        const string Handler =
            "class Handler : IJobHandler<SendMail> { public async Task HandleAsync(SendMail m, JobAttempt a, CancellationToken c) { } }";

        string printed = await DocumentedCode.RunAsync(
            "docs/guides/outbox.md",
            "FROM outbox",
            ("using Swarm.Jobs;", "using Microsoft.Extensions.DependencyInjection; using Microsoft.Extensions.Hosting; using Swarm.Jobs;"),
            ("SendMail(int Order);", "SendMail(int Order);" + Handler),
            ("static async Task RelayAsync", program + "static async Task RelayAsync")
        );

        Assert.Equal("mail-1\nmail-1 mail-2", printed.Trim());
        Assert.Equal(0, Execute(database, "DELETE FROM outbox"));
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Readme_ItsProgramRunsItsWork()
    {
        string[] expected = ["Mailed 7", "Importing with fencing token "];

        string printed = await DocumentedCode.RunAsync(
            "README.md",
            "AddJob<SendMail, MailHandler>",
            DocumentedCode.StateIn($"{_home}/node"),
            ("await host.WaitForShutdownAsync();", StopAfter(expected))
        );

        Assert.All(expected, line => Assert.Contains(line, printed, StringComparison.Ordinal));
    }

    [Fact]
    public async Task WebApplication_WithWork_RunsIt()
    {
        string[] expected = ["mailer 1 runs", "mailer 2 runs", "mailer 3 runs", "invoices run in term "];

        // The program runs alone here. The Swarm.Hosting tests start several peers.
        string printed = await DocumentedCode.RunAsync(
            "docs/guides/embedding.md",
            "AddLeaderOnly<NightlyInvoices>",
            ("CreateBuilder(args)", "CreateBuilder([.. args, \"--urls\", \"http://127.0.0.1:0\"])"),
            ("node.Peers = [\"app-1\", \"app-2\", \"app-3\"];", $"node.StateDirectory = \"{_home}/node\";"),
            ("await builder.Build().RunAsync();", RunUntil(expected))
        );

        Assert.All(expected, line => Assert.Contains(line, printed, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Terms_OldWriterContinuesAfterAPause_CannotChangeAnyRow()
    {
        const long OldTerm = 1L << 40;
        string page = await File.ReadAllTextAsync(Path.Combine(Tool.Root, "docs/guides/locks-and-leader-election.md"));
        string[] sql = [.. page.Split("```sql").Skip(1).Select(static part => part.Split("```")[0])];
        using (SqliteConnection database = OpenDatabase())
        {
            Execute(database, sql[0] + "CREATE TABLE invoices (id INT, total INT); INSERT INTO invoices VALUES (1, 0), (2, 0), (3, 0);");
        }

        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<bool> old = Task.Run(async () =>
        {
            using SqliteConnection database = OpenDatabase();
            Assert.True(Write(database, OldTerm, invoice: 1, total: 10));
            paused.SetResult();
            await resumed.Task;
            return Write(database, OldTerm, invoice: 2, total: 10);
        });
        await paused.Task.WaitAsync(TestLimits.Hang);
        using SqliteConnection successor = OpenDatabase();
        Assert.True(Write(successor, OldTerm + 1, invoice: 1, total: 20));
        resumed.SetResult();

        Assert.False(await old.WaitAsync(TestLimits.Hang));
        Assert.True(Write(successor, OldTerm + 1, invoice: 3, total: 20));
        Assert.Equal(3, Execute(successor, "UPDATE invoices SET total = total WHERE (id, total) IN (VALUES (1, 20), (2, 0), (3, 20))"));

        bool Write(SqliteConnection database, long term, int invoice, int total)
        {
            using SqliteTransaction transaction = database.BeginTransaction();
            if (Execute(database, sql[1], ("@term", term)) == 0)
            {
                return false;
            }

            Execute(database, "UPDATE invoices SET total = @total WHERE id = @id", ("@total", total), ("@id", invoice));
            transaction.Commit();
            return true;
        }
    }

    private SqliteConnection OpenDatabase()
    {
        var database = new SqliteConnection($"Data Source={_home}/invoices.db;Pooling=False");
        database.Open();
        return database;
    }

    private static int Execute(SqliteConnection database, string sql, params (string Name, long Value)[] parameters)
    {
        using SqliteCommand command = database.CreateCommand();
        command.CommandText = sql;
        foreach ((string name, long value) in parameters)
        {
            command.Parameters.AddWithValue(name, value);
        }

        return command.ExecuteNonQuery();
    }

    // The programs would otherwise run until stopped.
    private static string RunUntil(params string[] outputs) =>
        "using IHost host = builder.Build(); await host.StartAsync();" + StopAfter(outputs);

    private static string StopAfter(params string[] outputs) =>
        $$"""
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
            using var limit = new CancellationTokenSource({{TestLimits.HangSeconds}}000);
            while (!new[] { "{{string.Join("\", \"", outputs)}}" }.All(Console.Output.Contains))
            {
                await timer.WaitForNextTickAsync(limit.Token);
            }

            await host.StopAsync();
            """;
}
