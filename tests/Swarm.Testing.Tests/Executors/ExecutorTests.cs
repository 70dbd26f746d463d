// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;

namespace Swarm.Testing.Tests.Executors;

/// <summary>Runs the conformance cases against every executor in this repository.</summary>
public sealed class ExecutorTests
{
    [SupportedOSPlatform("linux")]
    public static TheoryData<string> ProcessCases => ConformanceRun.Names(new ProcessTarget());

    public static TheoryData<string> InProcessCases => ConformanceRun.Names(new InProcessTarget());

    public static TheoryData<string> FolderCases => ConformanceRun.Names(new FolderTarget());

    public static TheoryData<string> FakeContainerCases => ConformanceRun.Names(new FakeContainerTarget());

    [Theory]
    [MemberData(nameof(FakeContainerCases))]
    public async Task FakeContainers_KeepTheContract(string name)
    {
        using var target = new FakeContainerTarget();
        await ConformanceRun.RunAsync(target, name);
    }

    [Theory]
    [Level(TestLevel.Long)]
    [MemberData(nameof(ProcessCases))]
    [SupportedOSPlatform("linux")]
    public async Task Process_KeepsTheContract(string name)
    {
        using var target = new ProcessTarget();
        await ConformanceRun.RunAsync(target, name);
    }

    [Theory]
    [MemberData(nameof(InProcessCases))]
    public Task InProcess_KeepsTheContract(string name) => ConformanceRun.RunAsync(new InProcessTarget(), name);

    [Theory]
    [MemberData(nameof(FolderCases))]
    public async Task Folder_KeepsTheContract(string name)
    {
        using var target = new FolderTarget();
        await ConformanceRun.RunAsync(target, name);
    }
}
