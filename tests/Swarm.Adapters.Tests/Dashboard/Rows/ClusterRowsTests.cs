// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Rows;

public sealed class ClusterRowsTests
{
    private static readonly TaskState[] States =
    [
        TaskState.Pending,
        TaskState.Assigned,
        TaskState.Running,
        TaskState.Complete,
        TaskState.Shutdown,
        TaskState.Failed,
    ];

    private static readonly TaskState[] DesiredStates = [TaskState.Ready, TaskState.Running, TaskState.Shutdown, TaskState.Remove];

    private readonly ClusterRows _rows = new();

    // A page that reads rarely gets many changes in one message.
    [Fact]
    public void Pages_ThatReadAtDifferentTimes_KnowTheSame() =>
        Gen.Int[0, 999_999]
            .Array[1, 80]
            .Seeded()
            .Sample(steps =>
            {
                var rows = new ClusterRows();
                PageModel often = new(),
                    seldom = new();
                HashSet<string> pending = [];
                often.Apply(rows.Read(null, null));
                seldom.Apply(rows.Read(null, null));
                foreach (int step in steps)
                {
                    Change(rows, step);
                    IReadOnlyCollection<string> changes = rows.TakeChanges();
                    often.Apply(rows.Read(changes, null));
                    pending.UnionWith(changes);
                    if (step % 7 == 0)
                    {
                        seldom.Apply(rows.Read(pending, null));
                        pending.Clear();
                    }
                }

                seldom.Apply(rows.Read(pending, null));
                var complete = new PageModel();
                complete.Apply(rows.Read(null, null));
                Assert.Equal(complete.Rows.ToArray(), often.Rows.ToArray());
                Assert.Equal(complete.Rows.ToArray(), seldom.Rows.ToArray());
            });

    [Fact]
    public void TakeChanges_SameState_IsEmpty()
    {
        Service service = Samples.Service("web", 1);
        _rows.Put(service);
        _rows.Put(Samples.Task(service, 1));
        Assert.Equal(["web", "web-1-1-0"], _rows.TakeChanges().Order(StringComparer.Ordinal));

        _rows.Put(service.Clone());

        Assert.Empty(_rows.TakeChanges());
    }

    [Fact]
    public void Task_AlsoChangesTheProgressOfItsService()
    {
        Service service = Samples.Service("web", 2);
        _rows.Put(service);
        _rows.TakeChanges();

        _rows.Put(Samples.Task(service, 1));
        ClusterState state = _rows.Read(_rows.TakeChanges(), null);

        Assert.Equal((2UL, 1UL), (Assert.Single(state.Services).Desired, state.Services[0].Running));
        Assert.Single(state.Tasks);
    }

    [Fact]
    public void Retain_RemovesObjectsThatAreNotListed()
    {
        Service web = Samples.Service("web", 1),
            old = Samples.Service("old", 1);
        foreach (IStoreObject o in (IStoreObject[])[web, old, Samples.Task(web, 1), Samples.Task(old, 1), Samples.Node(1), Samples.Node(2)])
        {
            _rows.Put(o);
        }

        _rows.TakeChanges();
        _rows.Retain<Node>(new HashSet<string> { "n1" });
        _rows.Retain<Service>(new HashSet<string> { "web" });
        _rows.Retain<ClusterTask>(new HashSet<string> { "web-1-1-0" });

        Assert.Equal(["n2", "old", "old-1-1-0"], _rows.Read(_rows.TakeChanges(), null).Removed);
    }

    [Fact]
    public void Node_WhoseMachineJoinedAgain_SaysHowToRemoveIt()
    {
        Node former = Samples.Node(1),
            next = Samples.Node(2);
        former.Status = new NodeStatus { State = NodeStatus.Types.State.Down, Message = "heartbeat failure" };
        next.Description = former.Description;
        _rows.Put(former);
        Assert.Equal("heartbeat failure", Assert.Single(_rows.Read(_rows.TakeChanges(), null).Nodes).Problem);

        _rows.Put(next);
        Assert.Contains("swarmctl node rm n1", _rows.Read(_rows.TakeChanges(), null).Nodes[0].Problem, StringComparison.Ordinal);

        // This node used to have a different name, so the name still belongs to the former node.
        Node renamed = next.Clone();
        renamed.Description.Engine = new EngineDescription { Labels = { [NodeReports.HostnameOwnerLabel] = "n1 renamed" } };
        _rows.Put(renamed);
        Assert.Equal("heartbeat failure", _rows.Read(_rows.TakeChanges(), null).Nodes[0].Problem);

        _rows.Put(next);
        Assert.Contains("swarmctl node rm n1", _rows.Read(_rows.TakeChanges(), null).Nodes[0].Problem, StringComparison.Ordinal);

        _rows.Remove(next);
        Assert.Equal("heartbeat failure", Assert.Single(_rows.Read(_rows.TakeChanges(), null).Nodes).Problem);
    }

    // Changes one of 2 nodes, 3 services or their tasks. The number selects the change.
    private static void Change(ClusterRows rows, int step)
    {
        int replicas = step / 3 % 4;
        Service service = Samples.Service($"s{step % 3}", replicas == 3 ? null : (ulong)replicas);
        ClusterTask task = Samples.Task(
            service,
            slot: (ulong)(step / 12 % 3),
            node: step / 36 % 3,
            state: States[step / 108 % States.Length],
            desired: DesiredStates[step / 648 % DesiredStates.Length],
            age: step / 2_592 % 2
        );
        IStoreObject[] objects = [Samples.Node((step / 12 % 2) + 1), service, task, task];
        IStoreObject selected = objects[step / 5_184 % objects.Length];
        if (step / 20_736 % 4 == 0)
        {
            rows.Remove(selected);
        }
        else
        {
            rows.Put(selected);
        }
    }
}
