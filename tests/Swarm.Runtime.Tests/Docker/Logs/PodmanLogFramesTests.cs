// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Runtime.Docker.Logs;

namespace Swarm.Runtime.Docker.Tests.Logs;

public class PodmanLogFramesTests
{
    private const string Time = "2026-01-02T03:04:05Z ";

    [Fact]
    public void Convert_WholeSplitAndEmptyLines_KeepsEveryByteOfOutput()
    {
        string[] reads = [$"{Time}two words\n", $"{Time}three ", $"{Time}small wri", "tes\n", $"{Time}\n", $"{Time}{Time}printed\n"];
        var frames = new PodmanLogFrames();
        var splitter = new LineSplitter(LogStream.Stdout, 1024);

        IEnumerable<TaskLogLine> lines = reads.SelectMany(read => splitter.AddBytes(frames.Convert(Encoding.UTF8.GetBytes(read))));

        Assert.Equal(
            ["two words", "three small writes", "", $"{Time}printed"],
            lines.Select(static l => Encoding.UTF8.GetString(l.Data.Span))
        );
    }
}
