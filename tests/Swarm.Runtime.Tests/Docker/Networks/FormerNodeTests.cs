// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Docker.Tests.Engine;
using Swarm.Runtime.Internal;
using ApiNode = Swarm.Api.Objects.Node;

namespace Swarm.Runtime.Docker.Tests.Networks;

/// <summary>Tests what a node does with containers and networks that it created under a previous ID.</summary>
public class FormerNodeTests
{
    private const string Driver = "swarm-n1";
    private static readonly ContainerNetwork _back = ClusterNetworks.Of("back", 1, "10.0.1.5");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("former", Driver, "", true)] // identified by the container's label
    [InlineData("former", "", Driver, true)] // no label, but on one of this node's networks
    [InlineData("former", "", "", false)]
    [InlineData("former", "swarm-n2", "swarm-n2", false)] // another node on this machine
    [InlineData("node", Driver, Driver, false)] // the current ID
    [InlineData("", Driver, Driver, false)] // a user's container
    public void Find_Container_BelongsToTheNodeIfItsDriverIsTheSame(string owner, string driver, string networkDriver, bool expected)
    {
        ContainerListResponse[] containers = [new() { ID = "c", Labels = Labels(owner, driver) }];
        NetworkResponse[] networks =
        [
            new()
            {
                ID = "n",
                Driver = networkDriver,
                Labels = Labels(owner, ""),
            },
            new() { ID = "u", Driver = "bridge" },
        ];

        IReadOnlyList<FormerContainer> found = FormerContainers.Find(Driver, ["node"], containers, networks);

        Assert.Equal(expected ? [new FormerContainer("c", owner, "old-task", IsWorkspace: false)] : [], found);
    }

    [Fact]
    public async Task Prepare_FirstTaskOfANewCluster_ReplacesTheOldContainersAndNetworks()
    {
        var engine = new EngineWithNetworks { Driver = Driver };
        engine.Add("ingress", "former", "x-id");
        engine.Add("back", "former", "y-id");
        engine.Containers["old"] = ["ingress"];
        engine.Containers["users"] = ["back"];
        engine.Containers["known"] = [];
        engine.Containers["others"] = [];
        engine.ContainerLabels["old"] = Labels("former", "");
        engine.ContainerLabels["known"] = Labels("former", Driver, "known-task");
        engine.ContainerLabels["others"] = Labels("other", "swarm-n2");
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        var networks = new ClusterNetworks(_back) { Driver = Driver, Networks = null };
        executor.UseNetworks(networks);
        await executor.ReconcileAsync(["known-task"], Cancel);
        await executor.ConfigureAsync(new ApiNode { Id = "node" }, Cancel);

        // Nothing has been removed yet.
        Assert.Equal(["known", "old", "others", "users"], engine.Containers.Keys.Order(StringComparer.Ordinal));
        await using ITaskController controller = executor.CreateController(ClusterNetworks.Join(OneContainer.Task(), _back), networks);
        await controller.PrepareAsync(Cancel);

        Assert.Equal(["known", "others", "users"], engine.Containers.Keys.Order(StringComparer.Ordinal));
        Assert.Equal(["back"], engine.Names);

        // The container's volumes are kept.
        Assert.Equal("force=1", Assert.Single(fake.Calls, static c => c is { Method: "DELETE", Path: "/containers/old" }).Query);
    }

    [Theory]
    [InlineData("former", "never", true)]
    [InlineData("former", "5270400", true)]
    [InlineData("node", "5270400", true)]
    [InlineData("former", "3600", false)]
    [InlineData("node", "3600", false)]
    public async Task CleanUp_UnknownSandbox_KeepsOnlyAWorkspace(string owner, string lease, bool isKept)
    {
        var engine = new EngineWithNetworks { Driver = Driver, Containers = { ["old"] = [] } };
        engine.ContainerLabels["old"] = new(Labels(owner, Driver)) { ["swarm.owner.lease"] = lease };
        await using var fake = new FakeEngine(engine.AnswerAsync);
        await using var executor = new DockerExecutor(fake.Options());
        var networks = new ClusterNetworks(_back) { Driver = Driver, Networks = null };
        executor.UseNetworks(networks);
        await executor.ReconcileAsync([], Cancel);
        await executor.ConfigureAsync(new ApiNode { Id = "node" }, Cancel);

        await using ITaskController controller = executor.CreateController(ClusterNetworks.Join(OneContainer.Task(), _back), networks);
        await controller.PrepareAsync(Cancel);

        Assert.Equal(isKept, engine.Containers.ContainsKey("old"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)] // The engine cannot read the container.
    public async Task Update_NetworkOfAUser_KeepsItsContainersUnderTheNewId(bool isReadable)
    {
        var engine = new EngineWithNetworks { Driver = Driver };
        engine.Add("back", "former", "y-id");
        engine.Containers["users"] = ["back"];
        var joined = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var fake = new FakeEngine(async call =>
        {
            await (
                isReadable || call.Path != "/containers/users/json" ? engine.AnswerAsync(call) : call.RejectAsync(500, "input/output error")
            );
            if (call.Path == "/networks/back/connect")
            {
                joined.TrySetResult(call.Body);
            }
        });
        await using var executor = new DockerExecutor(fake.Options());
        executor.UseNetworks(new ClusterNetworks { Driver = Driver, Networks = [_back] });

        Assert.Contains("users", await joined.Task.WaitAsync(TestLimits.Hang, Cancel), StringComparison.Ordinal);
        Assert.Equal(["back"], engine.Names);
    }

    [Theory]
    [InlineData("always", "legacy plugin: plugin \"swarm-n1\" not found", true)]
    [InlineData("unless-stopped", "the node with the driver swarm-n1 does not run", true)]
    [InlineData("no", "the node with the driver swarm-n1 does not run", false)]
    [InlineData("always", "exec: no such file", false)]
    [InlineData("always", "", false)]
    public async Task Update_StoppedContainerOfAUser_StartsIfOnlyTheNodeWasMissing(string policy, string error, bool expected)
    {
        var engine = new EngineWithNetworks { Containers = { ["users"] = ["back"] } };
        var updated = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var fake = new FakeEngine(async call =>
        {
            string state = JsonSerializer.Serialize(
                new
                {
                    Id = "users",
                    Name = "/users",
                    State = new { Error = error },
                    HostConfig = new { RestartPolicy = new { Name = policy } },
                }
            );
            await (
                call.Path switch
                {
                    "/containers/users/json" => call.JsonAsync(state),
                    "/containers/users/start" => call.NoContentAsync(),
                    _ => engine.AnswerAsync(call),
                }
            );
        });
        var networks = new ClusterNetworks
        {
            Driver = Driver,
            Networks = [_back],
            Endpoints = ["lost"],
            OnEndpointsRemoved = updated.SetResult,
        };
        await using (var executor = new DockerExecutor(fake.Options()))
        {
            executor.UseNetworks(networks);
            await updated.Task.WaitAsync(TestLimits.Hang, Cancel);
        }

        Assert.Equal(expected ? 1 : 0, fake.Calls.Count(static c => c.Path == "/containers/users/start"));
    }

    [Theory]
    [InlineData(Driver, true)]
    [InlineData("", false)] // The node has no driver, so no container waits for it.
    public void IsWaitingFor_ContainerWithAnError_NeedsTheDriverOfTheNode(string driver, bool expected)
    {
        var container = new ContainerInspectResponse
        {
            State = new() { Error = $"the node with the driver {Driver} does not run" },
            HostConfig = new HostConfig { RestartPolicy = new RestartPolicy { Name = RestartPolicyKind.Always } },
        };

        Assert.Equal(expected, UserContainers.IsWaitingFor(driver, container));
    }

    [Fact]
    public async Task Describe_NetworkThatTheEngineRejects_IsAProblemUntilItWorks()
    {
        bool rejects = true;
        var engine = new EngineWithNetworks();
        await using var fake = new FakeEngine(call =>
            rejects && call.Path == "/networks/create"
                ? call.RejectAsync(403, "Pool overlaps with other one on this address space")
                : engine.AnswerAsync(call)
        );
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = executor.CreateController(
            ClusterNetworks.Join(OneContainer.Task(), _back),
            new ClusterNetworks(_back)
        );
        await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync(Cancel));

        // Other tasks can still run on the node.
        IDictionary<string, string> labels = (await executor.DescribeAsync(Cancel)).Engine.Labels;
        Assert.Contains("cannot create the network back: Pool overlaps", labels[NodeProblems.NetworkLabel], StringComparison.Ordinal);
        Assert.DoesNotContain(NodeProblems.Label, labels.Keys);

        rejects = false;
        await controller.PrepareAsync(Cancel);
        Assert.DoesNotContain(NodeProblems.NetworkLabel, (await executor.DescribeAsync(Cancel)).Engine.Labels.Keys);
    }

    [Fact]
    public void Problems_OfANetworkThatNobodyNeeds_End()
    {
        var problems = new NetworkProblems();
        DateTimeOffset start = DateTimeOffset.UnixEpoch;
        problems.Add(_back, "reason", start);
        problems.Add(_back, "newer reason", start.AddMinutes(9));
        Assert.Equal("newer reason", problems.Text);
        Assert.Equal([_back], problems.GetDue(start.AddMinutes(9)));

        Assert.Empty(problems.GetDue(start.AddMinutes(10)));
        Assert.Equal("", problems.Text);
    }

    private static Dictionary<string, string> Labels(string owner, string driver, string task = "old-task")
    {
        var labels = new Dictionary<string, string>(StringComparer.Ordinal) { ["com.docker.swarm.task.id"] = task };
        if (owner.Length > 0)
        {
            labels["swarm.owner.node.id"] = owner;
        }

        if (driver.Length > 0)
        {
            labels["swarm.owner.driver"] = driver;
        }

        return labels;
    }
}
