// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Tests how an executor describes itself and which tasks it accepts.</summary>
internal static class ContractCases
{
    private const ConformanceFeatures Always = ConformanceFeatures.None;

    public static void AddTo(CaseList cases)
    {
        cases.Add(
            "Describe_ContainsRuntimeName",
            "The description lists the runtime name as a plugin of type Runtime. Each call returns a new object.",
            DescribeAsync
        );
        cases.Add(
            ConformanceFeatures.Resources,
            "Describe_ContainsResources",
            "The description contains the number of CPUs and the amount of memory.",
            ResourcesAsync
        );
        cases.Add("CanRun_OtherRuntime_IsFalse", "CanRun and CreateController reject a task for a different runtime.", ForeignAsync);
        cases.Add("CreateController_HasNoSideEffects", "Creating a controller has no side effects.", CreateAsync);
        cases.Add(Always, "Configure_IsAccepted", "Changes to the node and its keys are accepted at any time.", ConfigureAsync);
    }

    private static async Task DescribeAsync(CaseContext bench)
    {
        string name = bench.Executor.RuntimeName;
        CaseContext.Require(name.Length > 0 && !name.Any(char.IsUpper), $"the runtime name '{name}' is empty or not lowercase");
        NodeDescription first = await GetDescriptionAsync(bench);
        PluginDescription[] named = [.. (first.Engine?.Plugins ?? []).Where(p => p.Type == RuntimePlugins.PluginType && p.Name == name)];
        CaseContext.Require(named.Length == 1, $"the description lists runtime '{name}' {named.Length} times, but expected once");
        first.Hostname = "changed by the caller";
        first.Engine!.Plugins.Clear();
        NodeDescription second = await GetDescriptionAsync(bench);
        CaseContext.Require(
            second.Hostname != first.Hostname && second.Engine?.Plugins.Count > 0,
            "a change to one description also changes the next one"
        );
    }

    private static async Task ResourcesAsync(CaseContext bench)
    {
        Resources? resources = (await GetDescriptionAsync(bench)).Resources;
        CaseContext.Require(resources?.NanoCpus > 0, "the description contains no CPUs");
        CaseContext.Require(resources?.MemoryBytes > 0, "the description contains no memory");
    }

    private static async Task ForeignAsync(CaseContext bench)
    {
        var foreign = new ClusterTask
        {
            Id = IIdGenerator.Default.NewId(),
            Spec = new TaskSpec { Generic = new GenericRuntimeSpec { Kind = "no-such-runtime" } },
        };
        CaseContext.Require(!bench.Executor.CanRun(foreign), "CanRun is true for a task of kind 'no-such-runtime'");
        CallOutcome end = await bench.CallAsync("CreateController", _ =>
        {
            bench.Executor.CreateController(foreign, ITaskDependencies.None);
            return Task.CompletedTask;
        });
        CaseContext.Require(
            end.Error is SwarmException { Code: SwarmErrorCode.InvalidArgument },
            $"CreateController for a task of a different runtime completed with {end}, "
                + "but expected a SwarmException with code InvalidArgument"
        );
        CaseContext.Require(bench.Executor.CanRun(bench.NewTask().Task), "CanRun is false for a task of the executor's own runtime");
    }

    private static async Task CreateAsync(CaseContext bench)
    {
        TaskUnderTest subject = bench.NewTask();
        _ = subject.Controller;
        await bench.WaitBrieflyAsync();
        await subject.ExpectUnstartedAsync("creating a controller");
        await subject.ExpectRemovedAsync("creating a controller");
    }

    private static async Task ConfigureAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync();
        var node = new Node
        {
            Id = bench.Target.NodeId,
            Spec = new NodeSpec { Annotations = new Annotations { Labels = { ["a"] = "b" } } },
        };
        EncryptionKey[] keys = [new EncryptionKey { Subsystem = NetworkObjects.GossipKeySubsystem, LamportTime = 1 }];
        for (int times = 0; times < 2; times++)
        {
            await bench.ExpectSuccessAsync("ConfigureAsync", bench.Executor.ConfigureAsync(node, bench.Cancellation));
            await bench.ExpectSuccessAsync(
                "SetNetworkBootstrapKeysAsync",
                bench.Executor.SetNetworkBootstrapKeysAsync(keys, bench.Cancellation)
            );
        }

        await subject.ExpectRunningAsync();
    }

    private static async Task<NodeDescription> GetDescriptionAsync(CaseContext bench)
    {
        Task<NodeDescription> call = bench.Executor.DescribeAsync(bench.Cancellation);
        await bench.ExpectSuccessAsync("DescribeAsync", call);
        return await call;
    }
}
