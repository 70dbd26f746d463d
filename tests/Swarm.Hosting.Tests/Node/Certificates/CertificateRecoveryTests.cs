// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests nodes that were off while their certificates expired, or while the cluster changed its root certificate.</summary>
public sealed class CertificateRecoveryTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task AllNodesOff_UntilTheirCertificatesExpired_TheClusterReturns() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c"), _kit.Place("d")];
            SwarmNode[] managers = await _kit.StartAsync(places[..3]);
            SwarmNode worker = await _kit.JoinAsync(places[3], managers[0], places[0], NodeRole.Worker);
            await _kit.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
            string[] ids = [.. managers.Append(worker).Select(static n => n.NodeId)];
            foreach (SwarmNode node in managers.Append(worker))
            {
                await node.StopAsync();
            }

            var later = TimeSpan.FromDays(100);
            Array.ForEach(places, place => place.ClockShift = later);
            SwarmNode[] returned = await Task.WhenAll(places.Select(place => _kit.StartAsync(place)));

            await _kit.WaitUntilAsync("all nodes are ready", () => returned.All(static n => n.Status.IsReady));
            Assert.Equal(ids, returned.Select(static n => n.NodeId));
            Assert.All(returned, n => Assert.True(n.Credentials.Current!.NotAfter > _kit.Time.GetUtcNow() + later));
        });

    [Fact]
    public Task NewCertificate_IsAlreadyOld_IsRenewedAfterADelay() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode manager = await _kit.StartAsync(placeA);
            placeB.ClockShift = TimeSpan.FromDays(75);

            await _kit.JoinAsync(placeB, manager, placeA, NodeRole.Worker);

            await _kit.WaitUntilAsync("the worker waits", () =>
                _kit.Lines.Any(static l => l.Contains("already old", StringComparison.Ordinal))
            );
        });

    [Fact]
    public Task ManagerAndWorkerOff_WhileTheRootChanges_Return() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c"), _kit.Place("d")];
            SwarmNode[] managers = await _kit.StartAsync(places[..3]);
            SwarmNode worker = await _kit.JoinAsync(places[3], managers[0], places[0], NodeRole.Worker);
            await _kit.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
            await managers[2].StopAsync();
            await worker.StopAsync();
            await _kit.WaitUntilAsync("a leader knows that they are off", () =>
                GetState(managers[0]).Count(static n => n.Status.State == NodeStatus.Types.State.Down) == 2
            );

            ByteString root = await ChangeRootAsync(managers[0]);
            await _kit.WaitUntilAsync("the others trust the new root", () =>
                managers[..2].All(n => n.Credentials.Current!.RootPem.Equals(root))
            );
            SwarmNode manager = await _kit.StartAsync(places[2]);
            worker = await _kit.StartAsync(places[3]);

            SwarmNode[] all = [managers[0], managers[1], manager, worker];
            await _kit.WaitUntilAsync("all nodes trust the new root", () =>
                Array.TrueForAll(all, n => n.Credentials.Current!.RootPem.Equals(root))
            );
            await _kit.WaitUntilAsync("all nodes are ready", () => Array.TrueForAll(all, static n => n.Status.IsReady));
            await _kit.WaitUntilAsync("the managers forget the former root", () =>
                !Swarm.Manager.FormerRoots.Exist(managers[0].Manager!.Writer.Committed)
            );
            await _kit.WaitUntilAsync("all managers are reachable", () =>
                managers[0]
                    .Manager!.ManagerStatuses.Members.Count(static m => m.Reachability == RaftMemberStatus.Types.Reachability.Reachable)
                == 3
            );
        });

    [Fact]
    public Task Worker_ThatNeverReceivedItsNewCertificate_ReturnsAfterAChangeOfTheRoot() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            bool isLosing = false;
            placeB.Transport = transport => new LossyTransport(transport, request => isLosing && request is NodeCertificateStatusRequest);
            SwarmNode manager = await _kit.StartAsync(placeA);
            SwarmNode worker = await _kit.JoinAsync(placeB, manager, placeA, NodeRole.Worker);
            await _kit.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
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
            await _kit.WaitUntilAsync("the managers issued a new certificate", () =>
                GetState(manager).Single(n => n.Id == worker.NodeId).Certificate
                    is { Status.State: IssuanceStatus.Types.State.Issued } issued
                && !issued.Certificate_.Equals(used)
            );

            // The worker opens a new session with the certificate that it has.
            await worker.StopAsync();
            worker = await _kit.StartAsync(placeB);
            await _kit.WaitUntilAsync("the worker is ready again", () => worker.Status.IsReady);
            await worker.StopAsync();
            Assert.Equal(used, worker.Credentials.Current!.Pair.CertificatePem);
            await _kit.WaitUntilAsync("the manager knows that it is off", () =>
                GetState(manager).Single(n => n.Id == worker.NodeId).Status.State == NodeStatus.Types.State.Down
            );
            ByteString root = await ChangeRootAsync(manager);

            isLosing = false;
            worker = await _kit.StartAsync(placeB);
            await _kit.WaitUntilAsync("the worker trusts the new root", () =>
                worker.Status.IsReady && worker.Credentials.Current!.RootPem.Equals(root)
            );
        });

    [Fact]
    public Task OnlyManager_RestartsAfterAChangeOfTheRoot() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            SwarmNode manager = await _kit.StartAsync(place);
            ByteString root = await ChangeRootAsync(manager);
            await _kit.WaitUntilAsync("the manager trusts the new root", () => manager.Credentials.Current!.RootPem.Equals(root));
            await manager.StopAsync();

            SwarmNode again = await _kit.StartAsync(place);

            await _kit.WaitUntilAsync("the manager is ready", () => again.Status.IsReady);
            Assert.Equal(root, again.Credentials.Current!.RootPem);
            SwarmNode joined = await _kit.JoinAsync(_kit.Place("b"), again, place, NodeRole.Worker);
            Assert.Equal(root, joined.Credentials.Current!.RootPem);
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
