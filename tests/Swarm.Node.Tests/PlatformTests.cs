// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Jobs;

namespace Swarm.Hosting.Tests;

/// <summary>
/// Verifies that a cluster runs on this operating system's TLS, files and sockets. Requires no shell, external programs or root access.
/// </summary>
[Level(TestLevel.Smoke, IsPortable = true)]
public sealed class PlatformTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly LogRecorder _log = new();
    private readonly Running _running = new();

    // On macOS, 127.0.0.1 is the only loopback address.
    private readonly string[] _peers = [.. Enumerable.Range(0, 3).Select(static _ => $"127.0.0.1:{TestPorts.Take()}")];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _log.Dispose();
        _temporary.Dispose();
    }

    [Fact]
    public async Task ApplicationOfTheReadme_OnThreePeers_SurvivesANewRootAndASecondStart()
    {
        string clientFile = _temporary.At("admin.swarm");
        string[] nodeIds = [];
        await RunAsync(async hosts =>
        {
            SwarmNode node = NodeOf(hosts[0]);
            nodeIds = [.. hosts.Select(static host => NodeOf(host).NodeId)];
            (await node.Client.Clients.CreateAsync("admin", cancellationToken: Cancel)).Save(clientFile);
            await using SwarmClient client = SwarmClient.FromFile(clientFile);
            Cluster before = await client.Clusters.UpdateAsync(
                node.ClusterId,
                static spec => spec.CaConfig.ForceRotate++,
                cancellationToken: Cancel
            );
            Cluster after = await client
                .Clusters.WaitForRootAsync(node.ClusterId, cancellationToken: Cancel)
                .WaitAsync(TestLimits.Hang, Cancel);

            Assert.NotEqual(before.RootCa.CaCert, after.RootCa.CaCert);
            await WaitAsync("all nodes trust the new root", () =>
                hosts.All(h => NodeOf(h).Credentials.Current!.RootPem.Equals(after.RootCa.CaCert))
            );
            await hosts[1].Services.GetRequiredService<IKeySet<Tenant>>().AddAsync("tenant-1", Cancel);
            await WaitAsync("the key has an owner", () => _running.Count<Tenant>() == 1);
        });

        await RunAsync(async hosts =>
        {
            Assert.Equal(nodeIds, hosts.Select(static host => NodeOf(host).NodeId));
            await WaitAsync("the stored key has an owner again", () => _running.Count<Tenant>() == 1);

            // The client file contains only the previous root certificate.
            await using SwarmClient remote = SwarmClient.FromFile(clientFile);
            Assert.Equal(3, (await remote.Nodes.ListAsync(cancellationToken: Cancel)).Count);
            await using var local = new SwarmClient(_temporary.At("0.sock"));
            Assert.Equal(3, (await local.Nodes.ListAsync(cancellationToken: Cancel)).Count);
        });
    }

    private static SwarmNode NodeOf(IHost host) => host.Services.GetRequiredService<SwarmNode>();

    // Starts the hosts, checks each kind of work, runs the given steps, and stops the hosts.
    private async Task RunAsync(Func<IHost[], Task> steps)
    {
        using IHost first = Build(0);
        using IHost second = Build(1);
        using IHost third = Build(2);
        IHost[] hosts = [first, second, third];
        try
        {
            Task started = Task.WhenAll(hosts.Select(static host => host.StartAsync(Cancel)));
            await WaitAsync("the hosts have started", () => started.IsCompleted);
            await started;
            await WaitAsync("three managers vote", () =>
                hosts
                    .Select(NodeOf)
                    .All(static n => n.Status.IsReady && n.Manager?.ManagerStatuses.Members.Count(static m => !m.IsLearner) == 3)
            );
            await WaitAsync("the work runs", () => _running.Count<Mailer>() == 3 && _running.Count<Billing>() == 1);

            IJobClient jobs = third.Services.GetRequiredService<IJobClient>();
            Assert.Equal(
                "sent 7",
                (await jobs.EnqueueAndWaitAsync(new Mail(7), cancellationToken: Cancel).WaitAsync(TestLimits.Hang, Cancel)).Text
            );
            int reports = _running.Reports;
            await third.Services.GetRequiredService<IJobSchedules>().TriggerAsync("report", Cancel);
            await WaitAsync("the report has run", () => _running.Reports > reports);
            await using (await second.Services.GetRequiredService<IClusterLocks>().AcquireAsync("import", Cancel))
            {
                Assert.Null(await first.Services.GetRequiredService<IClusterLocks>().TryAcquireAsync("import", cancellationToken: Cancel));
            }

            await steps(hosts);
        }
        finally
        {
            await Task.WhenAll(hosts.Select(static host => host.StopAsync(CancellationToken.None)));
        }
    }

    private IHost Build(int peer)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders().AddProvider(_log);
        builder
            .Services.AddSingleton(_running)
            .AddSwarmNode(node =>
            {
                node.Peers = _peers;
                node.Secret = PeersTests.Secret;
                node.Addresses.Listen = _peers[peer];
                node.Addresses.ControlSocket = _temporary.At($"{peer}.sock");
                node.StateDirectory = _temporary.At($"node-{peer}");
            })
            .AddReplicated<Mailer>("mailer", replicas: 3)
            .AddLeaderOnly<Billing>()
            .AddSchedule<Report>("report", cron: "30 3 * * *", new() { TimeZone = "Europe/Vienna" })
            .AddJob<Mail, MailHandler>()
            .AddKeyedWork<Tenant>("tenant")
            .AddLocks();
        return builder.Build();
    }

    private Task WaitAsync(string what, Func<bool> holds) =>
        Eventually.TrueAsync(holds, () => string.Join('\n', _log.Lines.TakeLast(60)), what);

    private sealed record Mail(int Order);

    private sealed class Running
    {
        private int _reports;

        public ConcurrentDictionary<Work, bool> All { get; } = new();

        public int Reports => Volatile.Read(ref _reports);

        public int Count<T>() => All.Keys.Count(static work => work is T);

        public void AddReport() => Interlocked.Increment(ref _reports);
    }

    private abstract class Work(Running running) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            running.All[this] = true;
            try
            {
                await new TaskCompletionSource().Task.WaitAsync(stoppingToken);
            }
            finally
            {
                running.All.TryRemove(this, out _);
            }
        }
    }

    private sealed class Mailer(Running running) : Work(running);

    private sealed class Billing(Running running) : Work(running);

    private sealed class Tenant(Running running) : Work(running);

    private sealed class Report(Running running) : IJobHandler
    {
        public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken)
        {
            running.AddReport();
            return Task.CompletedTask;
        }
    }

    private sealed class MailHandler : IJobHandler<Mail>
    {
        public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            attempt.SetResultText($"sent {job.Order}");
            return Task.CompletedTask;
        }
    }
}
