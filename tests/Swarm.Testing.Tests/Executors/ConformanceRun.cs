// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing.Tests.Executors;

/// <summary>Adapts the conformance kit to the test framework by listing its cases and running them one at a time.</summary>
internal static class ConformanceRun
{
    public static TheoryData<string> Names(IExecutorConformanceTarget target) =>
        [.. new ExecutorConformance(target).Cases.Select(static one => one.Name)];

    public static Task RunAsync(IExecutorConformanceTarget target, string name) =>
        new ExecutorConformance(target).Cases.Single(one => one.Name == name).RunAsync(TestContext.Current.CancellationToken);
}
