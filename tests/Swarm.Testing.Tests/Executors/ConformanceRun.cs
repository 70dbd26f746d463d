// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing.Tests.Executors;

/// <summary>Connects the kit to the test framework: lists the cases and runs one of them.</summary>
internal static class ConformanceRun
{
    public static TheoryData<string> Names(IExecutorConformanceTarget target) =>
        [.. new ExecutorConformance(target).Cases.Select(static one => one.Name)];

    public static Task RunAsync(IExecutorConformanceTarget target, string name) =>
        new ExecutorConformance(target).Cases.Single(one => one.Name == name).RunAsync(TestContext.Current.CancellationToken);
}
