// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using Swarm.Api;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Logs;

/// <summary>
/// Splits one output stream into lines. The engine prefixes each line with a timestamp and log driver details, each followed by a space.
/// Long lines arrive in 16 KiB chunks, whose repeated prefixes are stripped. Buffers at most one maximum-length line.
/// </summary>
internal sealed class LineSplitter(LogStream stream, int maxLineBytes)
{
    /// <summary>The number of bytes after which the engine starts a new timestamped chunk.</summary>
    public const int ChunkBytes = 16 * 1024;

    private const int MinTimeBytes = 20;
    private const int MaxTimeBytes = 40;
    private const int MaxDetailBytes = 16 * 1024;

    private readonly List<byte> _line = [];
    private readonly List<byte> _stamp = [];
    private readonly List<byte> _details = [];
    private DateTimeOffset _time;
    private IReadOnlyList<LogAttr>? _lineDetails;
    private bool _isStamp = true;
    private bool _isDetails;
    private bool _isWithin;
    private int _chunkBytes;

    /// <summary>Adds bytes and returns the lines that are now complete.</summary>
    public List<TaskLogLine> AddBytes(ReadOnlyMemory<byte> bytes)
    {
        var lines = new List<TaskLogLine>();
        foreach (byte b in bytes.Span)
        {
            if ((_isStamp && AddTimestampByte(b, lines)) || (_isDetails && AddDetailByte(b)))
            {
                continue;
            }

            if (b == (byte)'\n')
            {
                EndLine(lines);
            }
            else
            {
                Add(b, lines);
            }
        }

        return lines;
    }

    /// <summary>Flushes the last line if it is unterminated.</summary>
    public List<TaskLogLine> End()
    {
        var lines = new List<TaskLogLine>();
        AddTimestampAsText(lines);
        if (_line.Count > 0)
        {
            lines.Add(Cut(_line.Count, isPartial: true));
        }

        return lines;
    }

    // Returns false if the byte is part of the message.
    private bool AddTimestampByte(byte b, List<TaskLogLine> lines)
    {
        if (b == (byte)' ' && TryTime(out DateTimeOffset time))
        {
            // A line takes its timestamp from its first chunk.
            _time = _isWithin ? _time : time;
            _stamp.Clear();
            _isStamp = false;
            _isDetails = true;
            _chunkBytes = 0;
            return true;
        }

        if (b is (byte)' ' or (byte)'\n' || _stamp.Count >= MaxTimeBytes)
        {
            AddTimestampAsText(lines);
            return false;
        }

        _stamp.Add(b);
        return true;
    }

    // Details are comma-separated, URL-encoded KEY=VALUE pairs, so they contain no spaces or line breaks. Most lines have none. Returns
    // false if the byte is part of the message.
    private bool AddDetailByte(byte b)
    {
        if (b != (byte)' ' && b != (byte)'\n')
        {
            if (_details.Count < MaxDetailBytes)
            {
                _details.Add(b);
            }

            return true;
        }

        // A line takes its details from its first chunk.
        _lineDetails = _isWithin ? _lineDetails : ParseDetails(Encoding.ASCII.GetString([.. _details]));
        _details.Clear();
        _isDetails = false;
        return b == (byte)' ';
    }

    private static LogAttr[]? ParseDetails(string text)
    {
        if (text.Length == 0)
        {
            return null;
        }

        return
        [
            .. text.Split(',')
                .Select(static pair => pair.Split('=', 2))
                .Select(static pair => new LogAttr
                {
                    Key = WebUtility.UrlDecode(pair[0]),
                    Value = pair.Length > 1 ? WebUtility.UrlDecode(pair[1]) : "",
                }),
        ];
    }

    // The buffered bytes are not a timestamp, so treat them as message text.
    private void AddTimestampAsText(List<TaskLogLine> lines)
    {
        _isStamp = false;
        _chunkBytes = 0;
        foreach (byte b in _stamp)
        {
            Add(b, lines);
        }

        _stamp.Clear();
    }

    private void Add(byte b, List<TaskLogLine> lines)
    {
        _line.Add(b);
        if (_line.Count > maxLineBytes)
        {
            lines.Add(Cut(LogSelection.FragmentLength(CollectionsMarshal.AsSpan(_line), maxLineBytes), isPartial: true));
        }

        if (++_chunkBytes == ChunkBytes)
        {
            _isStamp = true;
            _isWithin = true;
        }
    }

    private void EndLine(List<TaskLogLine> lines)
    {
        lines.Add(Cut(_line.Count, isPartial: false));
        _isStamp = true;
        _isWithin = false;
    }

    // Terminal output uses \r\n line endings. Keep the \r, as "docker logs" does.
    private TaskLogLine Cut(int length, bool isPartial)
    {
        byte[] data = CollectionsMarshal.AsSpan(_line)[..length].ToArray();
        _line.RemoveRange(0, length);
        return new TaskLogLine(_time, stream, data) { Details = _lineDetails, IsPartial = isPartial };
    }

    // The engine uses nine decimal places, but .NET supports seven. Truncate, because rounding up could make a later read skip the line.
    private bool TryTime(out DateTimeOffset time)
    {
        time = default;
        if (_stamp.Count < MinTimeBytes || _stamp[10] != (byte)'T')
        {
            return false;
        }

        string text = Encoding.ASCII.GetString([.. _stamp]);
        const int secondsEnd = 19;
        const int maxDigits = 7;
        int digits = 0;
        if (text[secondsEnd] == '.')
        {
            digits = text.AsSpan(secondsEnd + 1).IndexOfAnyExceptInRange('0', '9');
        }

        text = digits > maxDigits ? text.Remove(secondsEnd + 1 + maxDigits, digits - maxDigits) : text;
        return DateTimeOffset.TryParse(
            text,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal,
            out time
        );
    }
}
