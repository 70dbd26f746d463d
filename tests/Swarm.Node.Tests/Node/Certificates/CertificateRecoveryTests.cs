// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests nodes that were offline while their certificates expired or the cluster rotated its root certificate.</summary>
public sealed class CertificateRecoveryTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void AllNodesOff_UntilTheirCertificatesExpired_TheClusterReturns() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c"), _world.AddMachine("d")];
            SwarmNode[] managers = await _world.StartAsync(machines[..3]);
            SwarmNode worker = await _world.JoinAsync(machines[3], managers[0], machines[0], NodeRole.Worker);
            await _world.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
            string[] ids = [.. managers.Append(worker).Select(static n => n.NodeId)];
            foreach (SwarmNode node in managers.Append(worker))
            {
                await node.StopAsync();
            }

            var later = TimeSpan.FromDays(100);
            Array.ForEach(machines, machine => machine.ClockOffset = later);
            SwarmNode[] returned = await Task.WhenAll(machines.Select(machine => _world.StartAsync(machine)));

            await _world.WaitUntilAsync("all nodes are ready", () => returned.All(static n => n.Status.IsReady));
            Assert.Equal(ids, returned.Select(static n => n.NodeId));
            Assert.All(returned, n => Assert.True(n.Credentials.Current!.NotAfter > _world.Time.GetUtcNow() + later));
        });

    [Fact]
    public void NewCertificate_IsAlreadyOld_IsRenewedAfterADelay() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode manager = await _world.StartAsync(machineA);
            machineB.ClockOffset = TimeSpan.FromDays(75);

            await _world.JoinAsync(machineB, manager, machineA, NodeRole.Worker);

            await _world.WaitUntilAsync("the worker waits", () =>
                _world.Log.Any(static l => l.Contains("already due for renewal", StringComparison.Ordinal))
            );
        });

    [Fact]
    public void ManagerAndWorkerOff_WhileTheRootChanges_Return() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c"), _world.AddMachine("d")];
            SwarmNode[] managers = await _world.StartAsync(machines[..3]);
            SwarmNode worker = await _world.JoinAsync(machines[3], managers[0], machines[0], NodeRole.Worker);
            await _world.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
            await managers[2].StopAsync();
            await worker.StopAsync();
            await _world.WaitUntilAsync("a leader knows that they are off", () =>
                GetState(managers[0]).Count(static n => n.Status.State == NodeStatus.Types.State.Down) == 2
            );

            ByteString root = await ChangeRootAsync(managers[0]);
            await _world.WaitUntilAsync("the others trust the new root", () =>
                managers[..2].All(n => n.Credentials.Current!.RootPem.Equals(root))
            );
            SwarmNode manager = await _world.StartAsync(machines[2]);
            worker = await _world.StartAsync(machines[3]);

            SwarmNode[] all = [managers[0], managers[1], manager, worker];
            await _world.WaitUntilAsync("all nodes trust the new root", () =>
                Array.TrueForAll(all, n => n.Credentials.Current!.RootPem.Equals(root))
            );
            await _world.WaitUntilAsync("all nodes are ready", () => Array.TrueForAll(all, static n => n.Status.IsReady));
            await _world.WaitUntilAsync("the managers forget the former root", () =>
                !Swarm.Manager.FormerRoots.Exist(managers[0].Manager!.Writer.Committed)
            );
            await _world.WaitUntilAsync("all managers are reachable", () =>
                managers[0]
                    .Manager!.ManagerStatuses.Members.Count(static m => m.Reachability == RaftMemberStatus.Types.Reachability.Reachable)
                == 3
            );
        });

    [Fact]
    public void Worker_ThatNeverReceivedItsNewCertificate_ReturnsAfterAChangeOfTheRoot() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            bool isLosing = false;
            machineB.Transport = transport => new LossyTransport(transport, request => isLosing && request is NodeCertificateStatusRequest);
            SwarmNode manager = await _world.StartAsync(machineA);
            SwarmNode worker = await _world.JoinAsync(machineB, manager, machineA, NodeRole.Worker);
            await _world.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
            ByteString used = worker.Credentials.Current!.Pair.CertificatePem;

            isLosing = true;
            await manager.Manager!.Writer.SubmitAsync(
                "rotate",
                tx =>
                {
                    Node node = tx.Get<Node>(worker.NodeId)!;
                    tx.Update(
                        node.WithCertificate(node.Certificate.WithStatus(new IssuanceStatus { State = IssuanceStatus.Types.State.Rotate }))
                    );
                },
                TestContext.Current.CancellationToken
            );
            await _world.WaitUntilAsync("the managers issued a new certificate", () =>
                GetState(manager).Single(n => n.Id == worker.NodeId).Certificate
                    is { Status.State: IssuanceStatus.Types.State.Issued } issued
                && !issued.Certificate_.Equals(used)
            );

            // The worker opens a new session with its existing certificate.
            await worker.StopAsync();
            worker = await _world.StartAsync(machineB);
            await _world.WaitUntilAsync("the worker is ready again", () => worker.Status.IsReady);
            await worker.StopAsync();
            Assert.Equal(used, worker.Credentials.Current!.Pair.CertificatePem);
            await _world.WaitUntilAsync("the manager knows that it is off", () =>
                GetState(manager).Single(n => n.Id == worker.NodeId).Status.State == NodeStatus.Types.State.Down
            );
            ByteString root = await ChangeRootAsync(manager);

            isLosing = false;
            worker = await _world.StartAsync(machineB);
            await _world.WaitUntilAsync("the worker trusts the new root", () =>
                worker.Status.IsReady && worker.Credentials.Current!.RootPem.Equals(root)
            );
        });

    [Fact]
    public void OnlyManager_RestartsAfterAChangeOfTheRoot() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode manager = await _world.StartAsync(machine);
            ByteString root = await ChangeRootAsync(manager);
            await _world.WaitUntilAsync("the manager trusts the new root", () => manager.Credentials.Current!.RootPem.Equals(root));
            await manager.StopAsync();

            SwarmNode again = await _world.StartAsync(machine);

            await _world.WaitUntilAsync("the manager is ready", () => again.Status.IsReady);
            Assert.Equal(root, again.Credentials.Current!.RootPem);
            SwarmNode joined = await _world.JoinAsync(_world.AddMachine("b"), again, machine, NodeRole.Worker);
            Assert.Equal(root, joined.Credentials.Current!.RootPem);
        });

    // Every node would reject such a root as corrupt after a restart.
    [Fact]
    public void Root_WithACorruptSignature_IsRejected() =>
        _world.Run(async () =>
        {
            SwarmNode manager = await _world.StartAsync(_world.AddMachine("a"));
            CertificateKeyPair root = TestIssuer.Instance.CreateRoot(_world.Time.GetUtcNow());
            var config = new CAConfig
            {
                SigningCaCert = ByteString.CopyFromUtf8(TestCertificateAuthority.CorruptSignature(root.CertificatePem.ToStringUtf8())),
                SigningCaKey = root.KeyPem,
            };

            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
                manager.Client.Clusters.UpdateAsync(
                    manager.ClusterId,
                    spec => spec.CaConfig = config,
                    cancellationToken: TestContext.Current.CancellationToken
                )
            );

            Assert.Contains("it must be a well-formed, self-signed certificate", e.Message, StringComparison.Ordinal);
        });

    private static IEnumerable<Node> GetState(SwarmNode manager) => manager.Manager!.Writer.Committed.All<Node>();

    private static async Task<ByteString> ChangeRootAsync(SwarmNode manager)
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        Cluster cluster = await manager.Client.Clusters.UpdateAsync(
            manager.ClusterId,
            static spec => spec.CaConfig.ForceRotate++,
            cancellationToken: cancellationToken
        );
        Cluster changed = await manager.Client.Clusters.WaitForRootAsync(cluster.Id, progress: null, cancellationToken);
        Assert.NotEqual(cluster.RootCa.CaCert, changed.RootCa.CaCert);
        return changed.RootCa.CaCert;
    }
}
