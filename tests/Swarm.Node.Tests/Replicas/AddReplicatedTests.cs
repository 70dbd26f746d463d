// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests.Work;

/// <summary>Tests background services that run as cluster tasks, and what happens when a new application version is deployed.</summary>
public sealed class AddReplicatedTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly WorkHost _host;

    public AddReplicatedTests() => _host = new WorkHost(_temporary.At("state"));

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void ScaleOn_ChangesOnlyTheNamedService()
    {
        ISwarmBuilder node = new ServiceCollection()
            .AddSwarmNode()
            .AddReplicated<IHostedService>("first")
            .AddReplicated<IHostedService>("last");

        node.ScaleOn("first", static () => 1, perReplica: 1);

        IEnumerable<ServiceDeclaration> declared = node.Services.Select(static s => s.ImplementationInstance).OfType<ServiceDeclaration>();
        Assert.Equal("first", Assert.Single(declared, static d => d.Spec.Annotations.Labels.ContainsKey("swarm.scale.on")).Name);
        Assert.Throws<InvalidOperationException>(() => node.ScaleOn("other", static () => 1, perReplica: 1));
    }

    [Fact]
    public async Task AddWork_RunsEachCopyWithItsTask_AndDisposesIt()
    {
        string[] started = [];
        await _host.RunAsync(
            node => node.AddReplicated<Greeter>("greeter", replicas: 2),
            async _ => started = [await _host.NextReportAsync(), await _host.NextReportAsync()]
        );

        Assert.Equal(["greeter 1 starts", "greeter 2 starts"], started.Order());
        Assert.Equal(["greeter 1 disposed", "greeter 1 stops", "greeter 2 disposed", "greeter 2 stops"], _host.Reports.Order());
    }

    [Fact]
    public async Task AddWork_WithAnExecutorOfTheProgram_UsesTheSameExecutor() =>
        await _host.RunAsync(
            node =>
                node.UseInProcessExecutor(work => work.Register("other", (_, _) => Task.CompletedTask))
                    .AddReplicated<Greeter>("greeter")
                    .UseInProcessExecutor(work =>
                        Assert.Throws<ArgumentException>(() => work.Register("greeter", (_, _) => Task.CompletedTask))
                    ),
            async _ => Assert.Equal("greeter 1 starts", await _host.NextReportAsync())
        );

    [Fact]
    public async Task AddWork_ServiceThatFails_GivesItsReason() =>
        await _host.RunAsync(
            node => node.AddReplicated<Broken>("broken", configure: static service => service.NeverRestart()),
            async client =>
            {
                // The work runs briefly before it fails.
                var options = new ServiceWaitOptions { StableFor = TestLimits.Hang };
                Service service = await client.Services.ResolveAsync("broken", TestContext.Current.CancellationToken);
                SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
                    client.Services.WaitAsync(service.Id, options, cancellationToken: TestContext.Current.CancellationToken)
                );

                Assert.Contains("InvalidOperationException: no paper", e.Message, StringComparison.Ordinal);
                Assert.Contains(_host.Lines, static l => Regex.IsMatch(l, "^Error: task broken.1.* failed no paper$"));
            }
        );

    [Fact]
    public async Task AddWork_ItsSecretIsCreatedLater_DelaysOnlyThisService() =>
        await _host.RunAsync(
            static node =>
                node.AddReplicated<Greeter>("mailer", configure: static service => service.Work(static work => work.Secret("smtp")))
                    .AddReplicated<Greeter>("greeter"),
            async client =>
            {
                Assert.Equal("greeter 1 starts", await _host.NextReportAsync());

                var secret = new SecretSpec
                {
                    Annotations = new Annotations { Name = "smtp" },
                    Data = Google.Protobuf.ByteString.CopyFromUtf8("password"),
                };
                await client.Secrets.CreateAsync(secret, TestContext.Current.CancellationToken);

                Assert.Equal("mailer 1 starts", await _host.NextReportAsync());
            }
        );

    [Fact]
    public async Task NewVersion_UpdatesTheService_AndAnOlderProgramDoesNotChangeItBack()
    {
        await RunVersionAsync("1.1.0", replicas: 1, async client => await ScaleAsync(client, 2));
        await RunVersionAsync("1.1.0", replicas: 1, async client => Assert.Equal(2UL, await ReplicasAsync(client)));
        Assert.DoesNotContain(_host.Lines, static l => l.Contains("the application declares", StringComparison.Ordinal));

        await RunVersionAsync("1.1.0", replicas: 3, async client => Assert.Equal(2UL, await ReplicasAsync(client)));
        Assert.Contains(_host.Lines, static l => l.Contains("with a new spec but the same version 1.1.0", StringComparison.Ordinal));

        await RunVersionAsync("2.0.0", replicas: 3, async client => Assert.Equal(3UL, await ReplicasAsync(client)));
        await RunVersionAsync("1.1.0", replicas: 1, async client =>
        {
            Assert.Equal(3UL, await ReplicasAsync(client));
            await TasksWaitForTheirVersionAsync(client);
        });
    }

    [Theory]
    [InlineData("1.0.0", "Production")]
    [InlineData("1.4.0", "Development")]
    public async Task ChangedCode_WithoutANewVersion_HasEffect(string version, string environment)
    {
        _host.Environment = environment;
        await RunVersionAsync(version, replicas: 3, async client => Assert.Equal(3UL, await ReplicasAsync(client)));

        await RunVersionAsync(version, replicas: 5, async client => Assert.Equal(5UL, await ReplicasAsync(client)));
        Assert.Contains(_host.Lines, l => l.Contains($"to match this application (version {version})", StringComparison.Ordinal));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task AddWork_NodeBecomesAManagerLater_CreatesTheService() =>
        await _host.RunAsync(
            static node => node.UseInProcessExecutor(static _ => { }),
            async client =>
            {
                Cluster cluster = await client.Clusters.ResolveAsync(SwarmDefaults.ClusterName, TestContext.Current.CancellationToken);
                var other = new WorkHost(_temporary.At("other"));
                await other.RunAsync(
                    node =>
                    {
                        node.AddReplicated<Greeter>("greeter");
                        node.Services.Configure<SwarmNodeOptions>(o =>
                        {
                            o.Cluster.JoinAddress = _host.Address;
                            o.Cluster.JoinToken = cluster.RootCa.JoinTokens.Worker;
                        });
                    },
                    async _ =>
                    {
                        Assert.Empty(await client.Services.ListAsync(cancellationToken: TestContext.Current.CancellationToken));
                        Node worker = Assert.Single(
                            await client.Nodes.ListAsync(cancellationToken: TestContext.Current.CancellationToken),
                            static n => n.Role == NodeRole.Worker
                        );

                        await client.Nodes.UpdateAsync(
                            worker.Id,
                            static spec => spec.DesiredRole = NodeRole.Manager,
                            TestContext.Current.CancellationToken
                        );

                        Assert.Equal("greeter 1 starts", await other.NextReportAsync());
                    }
                );
            }
        );

    [Fact]
    public async Task AddWork_ClusterIsCreatedAfterTheStart_CreatesTheService() =>
        await _host.RunAsync(
            static node =>
            {
                node.AddReplicated<Greeter>("greeter");
                node.Services.Configure<SwarmNodeOptions>(static o => o.Cluster.IsOptional = true);
            },
            async _ =>
            {
                await _host.Node.CreateClusterAsync(TestContext.Current.CancellationToken);

                Assert.Equal("greeter 1 starts", await _host.NextReportAsync());
            }
        );

    [Fact]
    public void AddWork_InvalidVersion_IsRejected()
    {
        ISwarmBuilder node = new ServiceCollection().AddSwarmNode(static _ => { });

        ArgumentException e = Assert.Throws<ArgumentException>(() => node.AddReplicated<Greeter>("greeter", version: "next"));

        Assert.Contains("'next' is not a valid version", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AddWork_InvalidService_IsRejectedWithItsNameAndTheRule()
    {
        ISwarmBuilder node = new ServiceCollection().AddSwarmNode();

        SwarmException name = Assert.Throws<SwarmException>(() => node.AddReplicated<Greeter>("my greeter"));
        SwarmException constraint = Assert.Throws<SwarmException>(() =>
            node.AddReplicated<Greeter>("greeter", configure: static service => service.Constraint("node.role"))
        );

        Assert.Equal((SwarmErrorCode.InvalidArgument, Swarm.Core.SpecRules.NameForm.Id), (name.Code, name.Reason));
        Assert.StartsWith("the service 'my greeter' passed to AddReplicated is not valid: ", name.Message, StringComparison.Ordinal);
        Assert.StartsWith("the service 'greeter' passed to AddReplicated is not valid: ", constraint.Message, StringComparison.Ordinal);
    }

    private static async Task<ulong> ReplicasAsync(SwarmClient client) =>
        (await client.Services.ResolveAsync("greeter", TestContext.Current.CancellationToken)).Spec.Replicated.Replicas;

    private static async Task ScaleAsync(SwarmClient client, ulong replicas)
    {
        Service service = await client.Services.ResolveAsync("greeter", TestContext.Current.CancellationToken);
        await client.Services.EditAsync(service.Id, spec => spec.Replicated.Replicas = replicas, TestContext.Current.CancellationToken);
    }

    private static Task TasksWaitForTheirVersionAsync(SwarmClient client) =>
        Eventually.TrueAsync("a task waits for a node with its version", async () =>
            (await client.Tasks.ListAsync(cancellationToken: TestContext.Current.CancellationToken)).Any(static t =>
                t.GetProblem().Contains("constraints not satisfied", StringComparison.Ordinal)
            )
        );

    private Task RunVersionAsync(string version, int replicas, Func<SwarmClient, Task> check) =>
        _host.RunAsync(node => node.AddReplicated<Greeter>("greeter", replicas, version), check);

    private sealed class Greeter(InProcessTaskContext task, ILogger<Greeter> logger, BlockingCollection<string> reports) : BackgroundService
    {
        private readonly string _name = $"{task.WorkName} {task.Slot}";

        public override void Dispose()
        {
            reports.Add($"{_name} disposed");
            base.Dispose();
        }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            logger.LogInformation("hello from {Task}", task.TaskName);
            reports.Add($"{_name} starts", CancellationToken.None);
            try
            {
                await Task.Delay(Timeout.InfiniteTimeSpan, task.Time, stoppingToken);
            }
            finally
            {
                reports.Add($"{_name} stops", CancellationToken.None);
            }
        }
    }

    private sealed class Broken : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => throw new InvalidOperationException("no paper");
    }
}
