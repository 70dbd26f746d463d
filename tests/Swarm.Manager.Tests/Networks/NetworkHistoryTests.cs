// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Tests that nodes end up with the correct network state after any history.</summary>
public sealed class NetworkHistoryTests
{
    private static readonly string[] Networks = ["a", "b", "c"];
    private static readonly string[] NodeIds = ["n0", "n1", "n2", "n3"];

    [Fact]
    public void Nodes_AfterAnyHistory_HaveTheSameItemsAsANewNode() =>
        Gen.Int[0, 1_000_000].Seeded().Sample(seed => Run((ulong)seed), iter: 200);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Nodes_AfterAFixedHistory_HaveTheSameItemsAsANewNode(ulong seed) => Run(seed);

    private static void Run(ulong seed)
    {
        var random = new SeededRandom(seed);

        // Keep messages small, so that each holds only a few items.
        var options = new NetworkStreamOptions { MessageBytes = 50 + random.Next(500), MaxPendingItems = 5 + random.Next(40) };
        var h = new NetworksHarness(options) { AutoApply = false };
        Change(h.State, random, times: 20);
        h.Lead();
        for (int step = 0; step < 200; step++)
        {
            string node = Pick(NodeIds, random);
            switch (random.Next(12))
            {
                case 0 when h.State.Get<Node>(node) is not null:
                    // The state machine must know about the node.
                    h.Commit();
                    h.Open(node);
                    break;
                case 1 when random.Next(3) == 0:
                    h.Disconnect(node);
                    break;
                case 2 when random.Next(10) == 0:
                    h.StopLeading();
                    h.Lead();
                    break;
                case 3 when random.Next(4) == 0:
                    h.CatchUp();
                    break;
                case 4 or 5:
                    h.Commit();
                    break;
                case 6:
                    h.Advance(TimeSpan.FromMilliseconds(random.Next(2000)));
                    break;
                case 7 or 8 or 9:
                    h.Apply(node);
                    break;
                default:
                    Change(h.State, random, times: 1);
                    break;
            }
        }

        Finish(h);
        Check(h);
    }

    // Nodes whose streams have closed reconnect, and all messages are applied.
    private static void Finish(NetworksHarness h)
    {
        h.Commit();
        for (int i = 0; i < 150; i++)
        {
            foreach (string node in NodeIds)
            {
                if (!h.IsConnected(node) && IsUp(h.State.View, node))
                {
                    h.Open(node);
                }

                h.Apply(node);
            }

            h.Advance(TimeSpan.FromMilliseconds(100));
        }
    }

    private static void Check(NetworksHarness h)
    {
        foreach (string node in NodeIds.Where(node => IsUp(h.State.View, node)))
        {
            var scratch = new NetworksHarness();
            foreach (IStoreObject stored in Stored(h.State.View))
            {
                Put(scratch.State, stored);
            }

            scratch.Lead();
            scratch.Open(node);
            scratch.Advance(TimeSpan.FromMinutes(1));

            Assert.Equal(Keys(h.State.View, node), h.Nodes[node].Items.Keys);
            Assert.Equal(scratch.Nodes[node].Items.Values.Select(WithoutMeta), h.Nodes[node].Items.Values.Select(WithoutMeta));
        }
    }

    // The keys of every item that a node should have, derived from the stream's definition.
    private static IEnumerable<string> Keys(StoreView view, string nodeId)
    {
        HashSet<string> own = [.. NetworksOf(view.Get<Node>(nodeId)!.Attachments)];
        bool IsShared(IEnumerable<NetworkAttachment> attachments) => NetworksOf(attachments).Any(own.Contains);
        IEnumerable<string> networks = own.Union(view.All<Network>().Where(static n => n.Spec.Attachable).Select(static n => n.Id));
        IEnumerable<string> hosts = view.All<Node>().Where(n => IsShared(n.Attachments)).Select(static n => n.Id);
        IEnumerable<string> services = view.All<Service>()
            .Where(s => s.Endpoint.VirtualIps.Any(v => own.Contains(v.NetworkId)))
            .Select(static s => s.Id);
        IEnumerable<string> tasks = view.All<ClusterTask>()
            .Where(t => t.ObservedState() is >= TaskState.Assigned and <= TaskState.Running)
            .Where(t => IsShared(t.Networks) && view.Get<Node>(t.NodeId) is not null)
            .Select(static t => t.Id);
        return networks
            .Select(static id => $"Network/{id}")
            .Concat(hosts.Select(static id => $"Host/{id}"))
            .Concat(services.Select(static id => $"Service/{id}"))
            .Concat(tasks.Select(static id => $"Task/{id}"))
            .Order(StringComparer.Ordinal);
    }

    private static IEnumerable<string> NetworksOf(IEnumerable<NetworkAttachment> attachments) =>
        attachments.Select(static a => a.Network.Id);

    private static bool IsUp(StoreView view, string nodeId) => view.Get<Node>(nodeId) is { Status.State: not NodeStatus.Types.State.Down };

    // The objects in the two states were written at different times.
    private static Api.Ext.NetworkChange WithoutMeta(Api.Ext.NetworkChange item)
    {
        if (item.Network is { } network)
        {
            network.Network.Meta = null;
        }

        return item;
    }

    private static IEnumerable<IStoreObject> Stored(StoreView view) =>
        Enumerable
            .Empty<IStoreObject>()
            .Concat(view.All<Network>())
            .Concat(view.All<Node>())
            .Concat(view.All<Service>())
            .Concat(view.All<ClusterTask>());

    private static void Put(TestState state, IStoreObject stored)
    {
        switch (stored)
        {
            case Network network:
                state.Put(network);
                break;
            case Node node:
                state.Put(node);
                break;
            case Service service:
                state.Put(service);
                break;
            case ClusterTask task:
                state.Put(task);
                break;
        }
    }

    private static void Change(TestState state, SeededRandom random, int times)
    {
        for (int i = 0; i < times; i++)
        {
            ChangeOnce(state, random);
        }
    }

    private static void ChangeOnce(TestState state, SeededRandom random)
    {
        string node = Pick(NodeIds, random);
        string task = "t" + random.Next(12);
        string service = "s" + random.Next(3);
        switch (random.Next(12))
        {
            case 0:
                state.Put(NetworkSamples.Network(Pick(Networks, random), isAttachable: random.Next(2) == 0));
                break;
            case 1 when random.Next(3) == 0:
                state.Remove<Network>(Pick(Networks, random));
                break;
            case 2 or 3:
                Node changed = NetworkSamples.Node(node, SomeNetworks(random));
                changed.Status.State = random.Next(6) == 0 ? NodeStatus.Types.State.Down : NodeStatus.Types.State.Ready;
                changed.Spec.Availability = random.Next(4) == 0 ? NodeSpec.Types.Availability.Drain : NodeSpec.Types.Availability.Active;
                state.Put(changed);
                break;
            case 4 when random.Next(4) == 0:
                state.Remove<Node>(node);
                break;
            case 5:
                state.Put(NetworkSamples.Service(service, SomeNetworks(random)));
                break;
            case 6 when random.Next(2) == 0:
                state.Remove<Service>(service);
                break;
            case 7:
                state.Remove<ClusterTask>(task);
                break;
            case 8 or 9 when state.Get<ClusterTask>(task) is { } known:
                state.Put(
                    random.Next(2) == 0
                        ? known.WithDesiredState(TaskState.Shutdown)
                        : known.WithState((TaskState)Math.Min((int)TaskState.Failed, (int)known.Status.State + 64))
                );
                break;
            default:
                TaskState[] states = [TaskState.Pending, TaskState.Assigned, TaskState.Running];
                state.Put(NetworkSamples.Task(task, node, states[random.Next(3)], SomeNetworks(random)));
                break;
        }
    }

    private static string[] SomeNetworks(SeededRandom random) => [.. Networks.Where(_ => random.Next(2) == 0)];

    private static string Pick(string[] from, SeededRandom random) => from[random.Next(from.Length)];
}
