// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;

namespace Swarm.Runtime.Process;

/// <summary>One entry in a <see cref="LineLog"/> file.</summary>
internal readonly record struct LineFileEntry(DateTimeOffset Time, char Kind, long Offset, ReadOnlyMemory<byte> Data)
{
    public LogStream Stream => Kind is 'e' or 'E' ? LogStream.Stderr : LogStream.Stdout;

    public int LineCount => Data.IsEmpty ? 1 : Data.Span[..^1].Count((byte)'\n') + 1;

    public static bool IsBlock(char kind) => kind is 'O' or 'E';

    public IEnumerable<TaskLogLine> Lines()
    {
        ReadOnlyMemory<byte> rest = Data;
        do
        {
            int end = rest.Span.IndexOf((byte)'\n');
            yield return new TaskLogLine(Time, Stream, end < 0 ? rest : rest[..end]) { IsPartial = end < 0 && IsBlock(Kind) };
            rest = end < 0 ? ReadOnlyMemory<byte>.Empty : rest[(end + 1)..];
        } while (!rest.IsEmpty);
    }
}

/// <summary>
/// Reads complete lines from a <see cref="LineLog"/> file that may still be growing. Each read resumes where the last one stopped.
/// </summary>
internal sealed class LineFileReader(string path) : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    private readonly SafeFileHandle _file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>The file offset just past the last complete line read.</summary>
    public long Position { get; private set; }

    public IEnumerable<LineFileEntry> ReadEntries()
    {
        int max = ChunkBytes;
        while (true)
        {
            // Size the buffer to the available data, because following a log typically reads only a line or two at a time.
            int size = (int)Math.Min(max, RandomAccess.GetLength(_file) - Position);
            if (size <= 0)
            {
                yield break;
            }

            byte[] chunk = new byte[size];
            int length = RandomAccess.Read(_file, chunk, Position);
            int start = 0;
            for (int end; (end = Array.IndexOf(chunk, (byte)'\n', start, length - start)) >= 0; start = end + 1)
            {
                LineFileEntry? parsed = Parse(chunk.AsMemory(start, end - start));
                if (
                    parsed is { } header
                    && LineFileEntry.IsBlock(header.Kind)
                    && Utf8Parser.TryParse(header.Data.Span, out uint bytes, out _)
                )
                {
                    if (bytes >= length - end - 1)
                    {
                        break;
                    }

                    parsed = header with { Data = chunk.AsMemory(end + 1, (int)bytes) };
                    end += (int)bytes + 1;
                }

                Position += end + 1 - start;
                if (parsed is { } entry)
                {
                    yield return entry;
                }
            }

            if (length < max)
            {
                yield break;
            }

            // Grow the chunk if no complete entry fit. Line length is bounded, so this terminates.
            max = start == 0 ? max * 2 : ChunkBytes;
        }
    }

    public void Dispose() => _file.Dispose();

    private static LineFileEntry? Parse(ReadOnlyMemory<byte> line)
    {
        ReadOnlySpan<byte> span = line.Span;
        int kindAt = span.IndexOf((byte)' ') + 1;
        if (
            kindAt <= 1
            || span.Length < kindAt + 4
            || !DateTimeOffset.TryParseExact(
                Encoding.ASCII.GetString(span[..(kindAt - 1)]),
                "O",
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset time
            )
            || !Utf8Parser.TryParse(span[(kindAt + 2)..], out long offset, out int digits)
            || span.Length < kindAt + 2 + digits + 1
        )
        {
            return null;
        }

        return new LineFileEntry(time, (char)span[kindAt], offset, line[(kindAt + 2 + digits + 1)..]);
    }
}
