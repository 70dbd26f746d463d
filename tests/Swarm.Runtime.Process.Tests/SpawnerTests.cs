// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process.Tests;

[Level(TestLevel.Long)]
public sealed class SpawnerTests
{
    // If the agent was started without a standard input, its own descriptors can have these numbers.
    [Fact]
    public void Start_DescriptorHasTheNumberThatAnotherOneGets_BothArrive()
    {
        (SafeFileHandle read, SafeFileHandle write) = ProcessWatcher.Pipe();
        (SafeFileHandle otherRead, SafeFileHandle otherWrite) = ProcessWatcher.Pipe();
        using SafeFileHandle output = read,
            otherOutput = otherRead;

        int pid = Spawner.Start(
            [SupervisorScript.Shell, "-c", "echo output; echo error >&2"],
            [],
            [(Number(otherWrite), Number(write)), (Number(write), 1), (Number(otherWrite), 2)],
            user: null
        );
        write.Dispose();
        otherWrite.Dispose();
        _ = LibC.waitpid(pid, out _, 0);

        Assert.Equal(("output\n", "error\n"), (Read(output), Read(otherOutput)));
    }

    private static string Read(SafeFileHandle file)
    {
        byte[] buffer = new byte[64];
        return Encoding.UTF8.GetString(buffer, 0, LibC.Read(file, buffer));
    }

    private static int Number(SafeFileHandle handle) => (int)handle.DangerousGetHandle();
}
