// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using Swarm.Api;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Logs;

/// <summary>
/// Splits the output of one stream into lines. The engine starts each line with its time, a space, the details of the log driver and another
/// space. It splits long lines into chunks of 16 KiB and starts each chunk in the same way. The starts of later chunks are removed. Buffers at
/// most one line of the maximum length.
/// </summary>
internal sealed class LineSplitter(LogStream stream, int maxLineBytes)
{
    /// <summary>The size of a chunk. After this number of bytes, the engine starts a new chunk with its own time.</summary>
    private const int ChunkBytes = 16 * 1024;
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

    /// <summary>Returns the last line if it has no line break.</summary>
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

    // Returns false if the byte belongs to the text.
    private bool AddTimestampByte(byte b, List<TaskLogLine> lines)
    {
        if (b == (byte)' ' && TryTime(out DateTimeOffset time))
        {
            // The time of a line is the time of its first chunk.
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

    // The details are pairs KEY=VALUE with commas, encoded as in a URL. So they contain no space and no line break. Most lines have none.
    // Returns false if the byte belongs to the text.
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

        // The details of a line are those of its first chunk.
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

    // The collected bytes are not a valid time, so they belong to the text.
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

    // Terminals end their lines with \r\n. The first character belongs to the line, as in "docker logs".
    private TaskLogLine Cut(int length, bool isPartial)
    {
        byte[] data = CollectionsMarshal.AsSpan(_line)[..length].ToArray();
        _line.RemoveRange(0, length);
        return new TaskLogLine(_time, stream, data) { Details = _lineDetails, IsPartial = isPartial };
    }

    // The engine uses nine decimal places, but .NET supports seven. The rest is cut off and not rounded. With a rounded time, a later read
    // could skip the line.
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
