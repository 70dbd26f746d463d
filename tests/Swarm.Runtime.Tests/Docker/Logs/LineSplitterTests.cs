// SPDX-License-Identifier: Apache-2.0
using System.Text;
using CsCheck;
using Swarm.Api;
using Swarm.Runtime.Docker.Logs;

namespace Swarm.Runtime.Docker.Tests.Logs;

public class LineSplitterTests
{
    // The second space terminates the details, which most lines don't have.
    private const string T1 = "2026-01-02T03:04:05.123456789Z  ";
    private const string T2 = "2026-01-02T03:04:06.000000001Z  ";
    private const int Chunk = 16 * 1024;

    [Fact]
    public void Take_Lines_HaveTheirTimesWithoutRounding()
    {
        List<TaskLogLine> lines = Split($"{T1}one\n{T2}two words\r\n{T2}\n");

        Assert.Equal(["one", "two words\r", ""], lines.Select(Text));
        Assert.Equal(new DateTimeOffset(2026, 1, 2, 3, 4, 5, TimeSpan.Zero).AddTicks(1234567), lines[0].Timestamp);
        Assert.Equal(new DateTimeOffset(2026, 1, 2, 3, 4, 6, TimeSpan.Zero), lines[1].Timestamp);
    }

    [Fact]
    public void Take_BytesInAnyParts_GivesTheSameLines()
    {
        string text = $"{T1}one\n{T2}{new string('x', 300)}\n{T2}2026 is no time\n{T1}last";
        List<string> whole = Split(text, 100).ConvertAll(Text);
        Gen.Int[1, 40].List[1, 80].Seeded().Sample(parts => Assert.Equal(whole, Split(text, 100, parts).ConvertAll(Text)));
    }

    [Theory]
    [InlineData(99, new[] { 99 })]
    [InlineData(100, new[] { 100 })]
    [InlineData(101, new[] { 100, 1 })]
    [InlineData(250, new[] { 100, 100, 50 })]
    public void Take_LongLine_IsCutAndNothingIsAdded(int length, int[] lengths) =>
        Assert.Equal([.. lengths, 3], Split($"{T1}{new string('x', length)}\n{T2}end\n", 100).Select(static line => line.Data.Length));

    [Fact]
    public void Take_CutAfterACarriageReturnWithinALine_KeepsIt() =>
        Assert.Equal(new string('x', 99) + "\ry", string.Concat(Split($"{T1}{new string('x', 99)}\ry\n", 100).Select(Text)));

    [Theory]
    [InlineData(Chunk)]
    [InlineData(Chunk + 1)]
    [InlineData((2 * Chunk) + 100)]
    public void Take_LineThatTheEngineSplit_IsOneLineWithoutTheTimesWithin(int length)
    {
        string text = string.Concat(Enumerable.Range(0, length).Select(static i => (char)('a' + (i % 26))));
        string sent = string.Concat(text.Chunk(Chunk).Select((part, i) => (i == 0 ? T1 : T2) + new string(part)));

        // If a line of output fills exactly one chunk, its line break arrives as a separate chunk.
        sent += length % Chunk == 0 ? T2 + "\n" : "\n";
        List<TaskLogLine> lines = Split($"{sent}{T2}next\n", 1024 * 1024);

        Assert.Equal([text, "next"], lines.Select(Text));
        Assert.Equal(5, lines[0].Timestamp.Second);
        Assert.Equal(
            [text[..Chunk], text[Chunk..], "next"],
            Split($"{sent}{T2}next\n")
                .Select(Text)
                .Where(static t => t.Length > 0)
                .Aggregate(new List<string> { "", "", "" }, (sum, t) =>
                {
                    int part = sum[0].Length < Chunk ? 0 : 1;
                    sum[t == "next" ? 2 : part] += t;
                    return sum;
                })
        );
    }

    // The json-file driver replaces invalid bytes in each chunk separately, and the local driver keeps them.
    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void Take_AnyBytesAtChunkBoundaries_AddsAndRemovesNothing(bool isJsonFile, bool omitsLineBreak)
    {
        string[] texts = ["x", " ", "2", "\r", "\u20ac", "\U0001F600", "\uFFFD", "2026-01-02T03:04:05.000000000Z  "];
        byte[][] pieces = [.. texts.Select(Encoding.UTF8.GetBytes), [0xFF], [0xE2, 0x82], [0]];
        int[] maxLengths = [100, Chunk, 1 << 20];
        Gen.Select(Gen.Int[0, pieces.Length - 1].Array[1, 6], Gen.Int[1, 2], Gen.Int[0, 40], Gen.Int[0, 2].Select(i => maxLengths[i]))
            .Seeded()
            .Sample(
                (pattern, chunks, extra, max) =>
                {
                    byte[] unit = [.. pattern.SelectMany(i => pieces[i])];
                    byte[] line = [.. Enumerable.Range(0, (chunks * Chunk) + extra).Select(i => unit[i % unit.Length])];
                    List<byte[]> stored = [.. line.Chunk(Chunk), .. extra == 0 ? new byte[][] { [] } : []];
                    stored = isJsonFile ? stored.ConvertAll(static part => Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(part))) : stored;
                    byte[] sent =
                    [
                        .. stored.SelectMany(static part => Encoding.ASCII.GetBytes(T1).Concat(part)),
                        .. Encoding.ASCII.GetBytes($"{(omitsLineBreak ? "" : "\n")}{T2}next\n"),
                    ];

                    List<TaskLogLine> lines = new LineSplitter(LogStream.Stdout, max, omitsLineBreak).AddBytes(sent);

                    byte[] received = [.. lines[..^1].SelectMany(static l => l.Data.ToArray())];
                    Assert.True(received.AsSpan().SequenceEqual([.. stored.SelectMany(static part => part)]));
                    Assert.Equal(2, lines.Count(static l => !l.IsPartial));
                    Assert.Equal(("next", 5, 6), (Text(lines[^1]), lines[^2].Timestamp.Second, lines[^1].Timestamp.Second));
                    Assert.All(lines, l => Assert.True(l.Data.Length <= max));
                },
                iter: 30
            );
    }

    [Fact]
    public void Take_EndlessBytesWithoutATime_AreCutToo()
    {
        List<TaskLogLine> lines = Split(new string('x', 1000), 100);

        Assert.Equal(10, lines.Count);
        Assert.All(lines, static line => Assert.Equal(100, line.Data.Length));
    }

    [Fact]
    public void Take_Details_AreDecodedAndNotPartOfTheText()
    {
        List<TaskLogLine> lines = Split($"{T1.TrimEnd()} com.example.tier=front+end,MODE=a%3Db text=1 x\n{T2}none\n");

        Assert.Equal(["text=1 x", "none"], lines.Select(Text));
        Assert.Equal(
            [new LogAttr { Key = "com.example.tier", Value = "front end" }, new LogAttr { Key = "MODE", Value = "a=b" }],
            lines[0].Details!
        );
        Assert.Null(lines[1].Details);
    }

    [Fact]
    public void Take_DetailsOfLaterChunks_AreRemoved()
    {
        string start = T1.TrimEnd() + " a=1 ";
        List<TaskLogLine> lines = Split($"{start}{new string('x', Chunk)}{start}end\n", 1024 * 1024);

        Assert.Equal([new string('x', Chunk) + "end"], lines.Select(Text));
        Assert.Equal("1", Assert.Single(lines[0].Details!).Value);
    }

    [Fact]
    public void Take_FragmentsAndUnterminatedLine_ArePartial() =>
        Assert.Equal([true, false, true], Split($"{T1}{new string('x', 200)}\n{T2}42", 100).Select(static line => line.IsPartial));

    [Fact]
    public void End_HalfALine_IsGiven()
    {
        Assert.Equal(["half"], Split($"{T1}half").Select(Text));
        Assert.Equal(["2026-01"], Split("2026-01").Select(Text));
        Assert.Empty(Split($"{T1}"));
    }

    private static string Text(TaskLogLine line) => Encoding.UTF8.GetString(line.Data.Span);

    private static List<TaskLogLine> Split(string text, int max = Chunk, IEnumerable<int>? parts = null)
    {
        var splitter = new LineSplitter(LogStream.Stdout, max);
        var lines = new List<TaskLogLine>();
        ReadOnlyMemory<byte> left = Encoding.UTF8.GetBytes(text);
        foreach (int part in parts ?? [])
        {
            int count = Math.Min(part, left.Length);
            lines.AddRange(splitter.AddBytes(left[..count]));
            left = left[count..];
        }

        lines.AddRange(splitter.AddBytes(left));
        lines.AddRange(splitter.End());
        return lines;
    }
}
