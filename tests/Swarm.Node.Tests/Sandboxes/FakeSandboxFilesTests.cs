// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Checks that a fake container's files behave like a real one's.</summary>
public sealed class FakeSandboxFilesTests
{
    [Fact]
    public void WrongKindOfFile_IsRejected_AndChangesNothing()
    {
        using var world = Create();
        SandboxFiles files = world.Open(Box.File("/dir/a", "a").File("/other/b", "b").File("/file", "c")).Files;
        Func<Task>[] calls =
        [
            () => files.WriteAsync("/dir", "text"),
            () => files.WriteAsync("/new/", "text"),
            () => files.CreateDirectoryAsync("/file"),
            () => files.MoveAsync("/file", "/dir"),
            () => files.MoveAsync("/dir", "/file"),
            () => files.MoveAsync("/dir", "/other"),
            () => files.MoveAsync("/dir", "/dir/inner"),
            () => files.MoveAsync("/dir", "/file/inner"),
            () => files.DeleteAsync("/", recursive: true),
            () => files.DeleteAsync(".", recursive: true),
        ];

        Assert.All(calls, call => RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Call(call)));

        Assert.Equal(
            ["/dir", "/dir/a", "/file", "/other", "/other/b"],
            world.Call(_ => files.ListAsync("/", recursive: true).Select(static file => file.Path).ToListAsync().AsTask())
        );
    }

    [Fact]
    public void Overwriting_KeepsTheMode()
    {
        const UnixFileMode executable = (UnixFileMode)0b111_101_101;
        using var world = Create();
        Sandbox lab = world.Open(Box);
        world.Call(async c =>
        {
            await c.Tasks.WriteFilesAsync(lab.TaskId, [new TaskFile("/run.sh") { Mode = executable }]);
            return true;
        });

        world.Call(() => lab.Files.WriteAsync("/run.sh", "new"));

        Assert.Equal(executable, world.Call(_ => lab.Files.GetInfoAsync("/run.sh"))!.Mode);
    }
}
