// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Runtime;
using Swarm.Store;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs.Tests;

/// <summary>Tests keyed work on full hosts, in simulated time.</summary>
public sealed class KeyedWorkTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    private string Loads =>
        string.Join(' ', _world.Tenants.Where(static t => t.IsRunning).CountBy(static t => t.Host).Select(static p => p.Value).Order());

    public void Dispose() => _world.Dispose();

    // wolverine#3888: no healthy peer took over a dead node's agents. wolverine#3785: the last node got none.
    [Fact]
    public void HostIsKilled_ItsKeysRunAfterTheLease_AndSpreadWhenItReturns()
    {
        Start(keys: 900);
        Assert.Equal("300 300 300", Loads);

        _world.Kill(_world.Machines[2]);
        Assert.InRange(_world.Until(() => _world.Tenants.Count == 1_200), 5.2, 7);
        _world.Start(_world.Machines[2]);
        _world.RunFor(20);

        Assert.Equal(("300 300 300", 1_500), (Loads, _world.Tenants.Count));
    }

    // wolverine#3987: the agents moved again whenever a pod came or went.
    [Fact]
    public void RolloutWithNewHosts_StartsEachKeyOnce_WithShortGaps()
    {
        Action<ISwarmBuilder> withTenants = _world.Application;
        _world.Application = static node => node.AddLocks();
        _world.Start();
        _world.Application = withTenants;
        Start(keys: 300, hosts: 6);

        foreach (SimulatedMachine old in _world.Machines[3..])
        {
            _world.AddHost();
            _world.RunFor(3);
            _world.Stop(old);
            _world.RunFor(15);
        }

        Assert.Equal(("100 100 100", 600), (Loads, _world.Tenants.Count));
        Assert.All(_world.Tenants.GroupBy(static t => t.Context.Key), static runs =>
            Assert.InRange((runs.Last().Started - runs.First().StoppedAt!.Value).TotalSeconds, 0, 1)
        );
    }

    // wolverine#3750: agents that were still starting were reassigned.
    [Fact]
    public void SlowStarts_AreLimited_AndMoveNothing()
    {
        _world.Application = static node => node.AddKeyedWork<SlowStart>("slow", static work =>
            {
                work.Shards = 12;
                work.MaxStarting = 4;
            });

        _world.Start(hosts: 1);
        Assert.Equal(4, _world.Tenants.Count);
        _world.RunFor(100);

        Assert.Equal(12, _world.Tenants.Count);
    }

    // wolverine#1116: closing a laptop's lid left the cluster without a node.
    [Fact]
    public void OnlyHost_IsSuspended_ItsKeysContinue()
    {
        Start(keys: 3, hosts: 1);

        _world.Machines[0].Host.Pause(TimeSpan.FromHours(1));
        _world.RunFor(3_610);

        Assert.Equal(("3", 3), (Loads, _world.Tenants.Count));
        Assert.DoesNotContain(_world.Log, static line => line.Contains("ignoring", StringComparison.Ordinal));
    }

    [Fact]
    public void LeaderIsKilled_TheKeysOfOtherHostsContinue()
    {
        Start(keys: 30);

        _world.Kill(_world.Leader, silently: true);
        _world.RunFor(20);

        Assert.Equal(("15 15", 40), (Loads, _world.Tenants.Count));
    }

    [Fact]
    public void Checkpoint_ReachesTheNextOwner_AndTheOldOneCannotWrite()
    {
        Start(keys: 1);
        TenantRun first = _world.Tenants[0];
        int host = _world.Machines.IndexOf(first.Host);
        _world.Call(host, _ => first.Context.SaveCheckpointAsync("offset 7"));

        first.Host.Host.Pause(TimeSpan.FromSeconds(15));
        _world.RunFor(16);

        Assert.Equal("offset 7", _world.Tenants[1].Context.Checkpoint);
        Assert.Equal(SwarmErrorCode.FailedPrecondition, _world.Fails(host, _ => first.Context.SaveCheckpointAsync("offset 8")).Code);
    }

    [Fact]
    public void KeyIsRemovedAndAddedAgain_WithAClockInThePast_ItsTokenGrows()
    {
        Start(keys: 1, hosts: 1);
        _world.Call(0, _ => _world.Tenants[0].Context.SaveCheckpointAsync("old"));
        _world.Call(0, static c => c.Keys.RemoveAsync("0.example.com"));
        _world.Machines[0].Host.ClockOffset = TimeSpan.FromMinutes(-30);
        _world.RunFor(2);

        _world.Call(0, static c => c.Keys.AddAsync("0.example.com"));
        _world.Until(() => _world.Tenants.Count == 2);

        Assert.True(_world.Tenants[1].Context.FencingToken > _world.Tenants[0].Context.FencingToken);
        Assert.Equal("", _world.Tenants[1].Context.Checkpoint);
    }

    [Fact]
    public void Set_ChangesOnlyTheDifference_AndAllHostsKnowTheOwners()
    {
        Start(keys: 2);

        _world.Call(1, static c => c.Keys.SetAsync(["1.example.com", "Käse/1", "käse/1"]));
        _world.RunFor(1);

        Assert.Equal(["1.example.com", "Käse/1", "käse/1"], _world.Call(2, static c => c.Keys.ListAsync()));
        Assert.Equal(4, _world.Tenants.Count);
        foreach (SimulatedMachine host in _world.Machines)
        {
            IKeySet<Tenant> keys = new Caller(host.Program.Services).Keys;
            Assert.All(_world.Tenants, run =>
                Assert.Equal(run.IsRunning ? run.Host.Name : null, keys.FindOwner(run.Context.Key)?.Hostname)
            );
        }
    }

    [Fact]
    public void FailingKey_RestartsAlone_WithBackoff()
    {
        Func<TenantRun, Task> work = _world.OnTenant;
        _world.OnTenant = run => run.Context.Key == "0.example.com" ? throw new IOException("no database") : work(run);
        Start(keys: 3, hosts: 1);

        _world.RunFor(15);

        Assert.Equal([0, 0, 0, 1, 3, 7, 15], _world.Tenants.Select(t => Math.Round((t.Started - _world.Tenants[0].Started).TotalSeconds)));
    }

    [Fact]
    public void DrainedNode_GivesAwayItsKeys()
    {
        Start(keys: 30);
        string id = _world.Machines[2].Node.NodeId;

        Write(tx => tx.Update(tx.Get<Node>(id)!.WithSpec(tx.Get<Node>(id)!.Spec.WithAvailability(Api.NodeSpec.Types.Availability.Drain))));
        _world.RunFor(12);

        Assert.Equal("15 15", Loads);
    }

    [Fact]
    public void OtherNumberOfShards_RunsNothing_AndIsNotHealthy()
    {
        _world.Application = static node => node.AddKeyedWork<Tenant>("tenant", static work => work.Shards = 4);
        _world.Start(hosts: 2);
        _world.Application = static node => node.AddKeyedWork<Tenant>("tenant", static work => work.Shards = 8);

        _world.Start().RunFor(20);

        Assert.Equal("2 2", Loads);
        Assert.Contains("has 4 shards, but this host has 8", _world.Machines[2].Health.Description, StringComparison.Ordinal);
        Assert.Equal(SwarmErrorCode.FailedPrecondition, _world.Fails(0, static c => c.Keys.AddAsync("4")).Code);
    }

    [Fact]
    public void ShardKey_NeverChanges()
    {
        // The SHA-256 of "abc" begins with ba7816bf (FIPS 180-4).
        Assert.Equal($"{0xba7816bf % 1000}", ShardKey.Of("abc", 1000));
    }

    [Fact]
    public void Backup_IsRestoredIntoANewCluster_WithKeysCheckpointsAndJobs()
    {
        _world.OnMail = static run => run.WorkAsync(60);
        Start(keys: 1, hosts: 1);
        _world.Call(0, _ => _world.Tenants[0].Context.SaveCheckpointAsync("offset 7"));
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail("ann")));
        _world.Call(0, static c => c.Locks.AcquireAsync("import"));
        using ClaimWorld other = new ClaimWorld(seed: 2).Start(hosts: 1);

        using var backup = new RestoreSet(int.MaxValue);
        _world.Call(0, async c =>
        {
            using Grpc.Core.AsyncServerStreamingCall<BackupPart> call = new Backup.BackupClient(c.Node.Client.Invoker).Save(new());
            while (await call.ResponseStream.MoveNext(default))
            {
                backup.Add(call.ResponseStream.Current);
            }
        });
        var admission = new ServiceAdmission([.. SwarmManager.DefaultFeatures, new JobsFeature()], new ManagerStatusList());
        backup.Complete(admission.Kinds);
        other.Call(0, c => new RestoreRun(c.Node.Manager!.Writer, admission, backup, merge: false, 1024 * 1024).ExecuteAsync(other.State));
        other.RunFor(1);

        Assert.Equal("offset 7", Assert.Single(other.Tenants).Context.Checkpoint);
        Assert.Equal("ann", Assert.Single(other.Mails).To);
        Assert.Empty(other.Claims(ClaimIds.Locks));
    }

    [Fact]
    public void LeaderOnlyWorkThatHasReturned_DoesNotMove()
    {
        _world.Application = static node => node.AddLeaderOnly<Billing>("a").AddLeaderOnly<Billing>("b").AddLeaderOnly<Billing>("c");

        _world.Start(hosts: 1).Start(hosts: 3).RunFor(30);

        Assert.Equal(3, _world.Tenants.Count);
    }

    [Fact]
    public void Stop_WithManySlowKeys_StopsThemInPortions_AndTheRestInTime()
    {
        _world.OnTenant = static run => Task.Delay(TimeSpan.FromSeconds(10), run.Host.Host.Time, CancellationToken.None);
        _world.Start(hosts: 1).Call(0, static c => c.Keys.SetAsync(Enumerable.Range(0, 600).Select(static i => $"{i}")));
        _world.RunFor(1);

        _ = _world.Machines[0].Host.Create("stop").RunAsync(_world.Machines[0].Program.StopAsync);

        _world.RunFor(2);
        Assert.Equal(250, _world.Tenants.Count(static run => run.Stop.IsCancellationRequested));
        _world.RunFor(2);
        Assert.Equal(600, _world.Tenants.Count(static run => run.Stop.IsCancellationRequested));
    }

    [Fact]
    public void Call_ThatIsLateOrForAnotherLeader_DoesNotAddARemovedKeyAgain()
    {
        ulong term = _world.Start(hosts: 1).Leader.Node.Manager!.Writer.LeadingTerm;
        Add(term, number: 2);
        _world.Call(0, static c => c.Keys.RemoveAsync("acme"));

        Assert.Contains("out of order", Assert.Throws<RpcException>(() => Add(term, number: 1)).Message, StringComparison.Ordinal);
        Assert.Contains("out of order", Assert.Throws<RpcException>(() => Add(term - 1, number: 3)).Message, StringComparison.Ordinal);
        Assert.Empty(_world.Call(0, static c => c.Keys.ListAsync()));

        void Add(ulong ofTerm, ulong number)
        {
            var call = new ClaimCommands
            {
                Sequence = new()
                {
                    Term = ofTerm,
                    Sender = "test",
                    Number = number,
                },
                Commands =
                {
                    new ClaimCommand
                    {
                        Work = "key/tenant",
                        Key = "acme",
                        AddKey = new(),
                    },
                },
            };
            _world.Call(0, c =>
                new ClaimRoute(c.Node.Lifecycle.Router.Connect(0, isCritical: false)).Client.WriteAsync(call).ResponseAsync
            );
        }
    }

    [Fact]
    public void MinFencingToken_RaisesAllTokens()
    {
        _world.Application += static node => node.Services.Configure<LeaseOptions>(static o => o.MinFencingToken = 1L << 61);

        Start(keys: 1, hosts: 1);

        Assert.True(_world.Tenants[0].Context.FencingToken >= 1L << 61);
    }

    [Fact]
    public void WorkThatLeftTheCode_CanBeRemoved_ButNotBefore()
    {
        Start(keys: 3, hosts: 1);
        var work = new Claim { Work = "key/tenant" };
        Assert.Throws<SwarmException>(() => _world.Send(0, ClaimAction.RemoveWork, work));
        _world.Stop(_world.Machines[0]);
        _world.Application = static node => node.AddLocks();
        _world.Start(_world.Machines[0]);

        _world.Send(0, ClaimAction.RemoveWork, work);

        Assert.Empty(_world.Claims(work.Work));
        Assert.Null(ClaimRecords.FindWork(_world.State, work.Work));
    }

    [Fact]
    public void IdleCluster_WritesNothing()
    {
        Start(keys: 30);
        _world.RunFor(15);
        ulong index = _world.State.Index;

        _world.RunFor(60);

        Assert.Equal(index, _world.State.Index);
    }

    private void Start(int keys, int hosts = 3)
    {
        _world.Start(hosts);
        _world.Call(hosts - 1, c => c.Keys.SetAsync(Enumerable.Range(0, keys).Select(static i => $"{i}.example.com")));
        _world.RunFor(1);
    }

    private void Write(Action<IStoreTransaction> write) => _world.Await(_world.Leader.Node.Manager!.Writer.SubmitAsync("test", write));

    private sealed class SlowStart(ClaimWorld world, SimulatedMachine host, KeyContext key) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            world.Tenants.Add(new TenantRun(key, host, world.Loop.Now, cancellationToken));
            return Task.Delay(TimeSpan.FromSeconds(30), host.Host.Time, cancellationToken);
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Billing(ClaimWorld world, SimulatedMachine host, LeaderContext term) : SimulatedService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            world.Tenants.Add(new TenantRun(new KeyContext(term.Name, term.FencingToken), host, world.Loop.Now, stoppingToken));
            return Task.CompletedTask;
        }
    }
}
