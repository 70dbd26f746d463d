// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.EngineApi.Logs;

namespace Swarm.EngineApi.Tests.Logs;

public sealed class LogWriterTests
{
    private static readonly LogContext Origin = new()
    {
        NodeId = "v2whic28qr21rhe55lwjy8elj",
        ServiceId = "u1v5dspzctr4fjiqoqq26pg76",
        TaskId = "nsm51tv6r99s39ep21a2owr1e",
    };

    // These bytes were recorded from Docker Engine 28.5.
    [Fact]
    public void Write_LineWithTimeAndDetails_HasDockersBytes()
    {
        const string Recorded =
            "AQAAAAAAAM0yMDI2LTExLTIzVDE1OjMxOjM3Ljk1ODM4MjIxNFogY29tLmRvY2tlci5zd2FybS5ub2RlLmlkPXYyd2hpYzI4cXIyMXJoZTU1"
            + "bHdqeThlbGosY29tLmRvY2tlci5zd2FybS5zZXJ2aWNlLmlkPXUxdjVkc3B6Y3RyNGZqaXFvcXEyNnBnNzYsY29tLmRvY2tlci5zd2FybS50YXNrLmlkPW5zbTUx"
            + "dHY2cjk5czM5ZXAyMWEyb3dyMWUgdGljayAzNWYyZGQwMDA5NzkK";
        LogMessage line = CreateLine("tick 35f2dd000979\n");
        line.Timestamp = Timestamp.FromDateTimeOffset(new DateTimeOffset(2026, 11, 23, 15, 31, 37, TimeSpan.Zero));
        line.Timestamp.Nanos = 958382214;

        Assert.Equal(Recorded, Convert.ToBase64String(Write(line, hasFrames: true, hasTimestamps: true, hasDetails: true)));
    }

    [Fact]
    public void Write_ErrorOutputWithoutDetails_HasOnlyItsFrame() =>
        Assert.Equal(
            "\u0002\0\0\0\0\0\0\u0004err\n",
            WriteText(CreateLine("err\n", LogStream.Stderr), hasFrames: true, hasTimestamps: false, hasDetails: false)
        );

    [Fact]
    public void Write_OutputOfATerminal_HasNoFrame()
    {
        LogMessage line = CreateLine("a\r\n");

        Assert.Equal("a\r\n", WriteText(line, hasFrames: false, hasTimestamps: false, hasDetails: false));
        Assert.Equal("0001-01-01T00:00:00.000000000Z a\r\n", WriteText(line, hasFrames: false, hasTimestamps: true, hasDetails: false));
    }

    [Fact]
    public void Write_DetailsOfTheUser_AreSortedAndEscaped()
    {
        LogMessage line = CreateLine("x");
        line.Attrs.Add(new LogAttr { Key = "tag", Value = "a b,c=ü" });
        line.Attrs.Add(new LogAttr { Key = "com.docker.swarm.task.id", Value = "another" });

        Assert.Equal(
            $"com.docker.swarm.node.id={Origin.NodeId},com.docker.swarm.service.id={Origin.ServiceId},"
                + $"com.docker.swarm.task.id={Origin.TaskId},tag=a+b%2Cc%3D%C3%BC x",
            WriteText(line, hasFrames: false, hasTimestamps: false, hasDetails: true)
        );
    }

    [Fact]
    public void Write_ManyLines_FormatsThePrefixOnlyWhenItChanges()
    {
        LogMessage line = CreateLine("x\n");
        line.Timestamp = new() { Seconds = 1, Nanos = 5 };
        var next = new LogMessage(line)
        {
            Timestamp = new() { Seconds = 2 },
            Attrs = { new LogAttr { Key = "tag" } },
        };
        var output = new ArrayBufferWriter<byte>(1 << 20);
        var writer = new LogWriter(output, hasFrames: true, hasTimestamps: true, hasDetails: true);
        writer.Write(line, Origin);

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 1000; i++)
        {
            writer.Write(line, Origin);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 100_000);
        output.ResetWrittenCount();
        writer.Write(next, Origin);
        Assert.Equal(Write(next, hasFrames: true, hasTimestamps: true, hasDetails: true), output.WrittenSpan.ToArray());
    }

    [Fact]
    public void WriteError_HasItsOwnStream()
    {
        var output = new ArrayBufferWriter<byte>();
        new LogWriter(output, hasFrames: true, hasTimestamps: true, hasDetails: true).WriteError("no leader");

        Assert.Equal("\u0003\0\0\0\0\0\0\u001fError grabbing logs: no leader\n", Encoding.UTF8.GetString(output.WrittenSpan));
    }

    private static LogMessage CreateLine(string text, LogStream stream = LogStream.Stdout) =>
        new() { Stream = stream, Data = ByteString.CopyFromUtf8(text) };

    private static string WriteText(LogMessage line, bool hasFrames, bool hasTimestamps, bool hasDetails) =>
        Encoding.UTF8.GetString(Write(line, hasFrames, hasTimestamps, hasDetails));

    private static byte[] Write(LogMessage line, bool hasFrames, bool hasTimestamps, bool hasDetails)
    {
        var output = new ArrayBufferWriter<byte>();
        new LogWriter(output, hasFrames, hasTimestamps, hasDetails).Write(line, Origin);
        return output.WrittenSpan.ToArray();
    }
}
