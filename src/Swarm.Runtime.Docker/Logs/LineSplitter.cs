// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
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
/// <remarks>
/// Counting bytes does not find the end of a chunk. The json-file driver replaces each invalid byte with a three-byte U+FFFD, including the
/// halves of a character that spans two chunks. So chunks are recognized by their prefix, which repeats that of the line.
/// </remarks>
/// <param name="stream">The stream that the bytes come from.</param>
/// <param name="maxLineBytes">The length at which a line is cut into fragments.</param>
/// <param name="mayOmitLineBreaks">Whether the next line can follow a line's last chunk without a line break.</param>
internal sealed class LineSplitter(LogStream stream, int maxLineBytes, bool mayOmitLineBreaks = false)
{
    /// <summary>The number of bytes of output after which the engine starts a new timestamped chunk.</summary>
    public const int ChunkBytes = 16 * 1024;

    private const int MinTimeBytes = 20;
    private const int MaxTimeBytes = 40;
    private const int MaxDetailBytes = 16 * 1024;

    private readonly List<byte> _line = [];
    private readonly List<byte> _stamp = [];
    private readonly List<byte> _details = [];

    // The current line's timestamp and details as the engine sent them, or nothing if it has none.
    private readonly List<byte> _prefix = [];
    private int _stampLength;
    private DateTimeOffset _time;
    private byte[] _parsedDetails = [];
    private IReadOnlyList<LogAttr>? _lineDetails;
    private bool _isStamp = true;
    private bool _isDetails;
    private bool _isWithin;
    private long _chunkBytes;

    /// <summary>Adds bytes and returns the lines that are now complete.</summary>
    public List<TaskLogLine> AddBytes(ReadOnlyMemory<byte> bytes)
    {
        var lines = new List<TaskLogLine>();
        ReadOnlySpan<byte> rest = bytes.Span;
        while (!rest.IsEmpty)
        {
            if (!_isStamp && !_isDetails)
            {
                rest = rest[AddPlainText(rest, lines)..];
                if (rest.IsEmpty)
                {
                    break;
                }
            }

            byte b = rest[0];
            rest = rest[1..];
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
            Flush(lines, isPartial: true);
        }

        return lines;
    }

    // Adds the bytes before the next one that could end the line or a prefix, and returns their number.
    private int AddPlainText(ReadOnlySpan<byte> text, List<TaskLogLine> lines)
    {
        bool mayHavePrefix = _isWithin || _chunkBytes + text.Length >= ChunkBytes;
        int end = mayHavePrefix ? text.IndexOfAny((byte)' ', (byte)'\n') : text.IndexOf((byte)'\n');
        text = end < 0 ? text : text[..end];
        _line.AddRange(text);
        _chunkBytes += text.Length;
        CutFragments(lines);
        return text.Length;
    }

    // Returns false if the byte is part of the message.
    private bool AddTimestampByte(byte b, List<TaskLogLine> lines)
    {
        if (b == (byte)' ' && TryTime(CollectionsMarshal.AsSpan(_stamp), out DateTimeOffset time))
        {
            _time = time;
            _stampLength = _stamp.Count;
            _prefix.AddRange(_stamp);
            _prefix.Add(b);
            _stamp.Clear();
            _isStamp = false;
            _isDetails = true;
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

        if (!CollectionsMarshal.AsSpan(_details).SequenceEqual(_parsedDetails))
        {
            _parsedDetails = [.. _details];
            _lineDetails = ParseDetails(Encoding.ASCII.GetString(_parsedDetails));
        }

        _prefix.AddRange(_details);
        _prefix.Add(b);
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
        foreach (byte b in _stamp)
        {
            Add(b, lines);
        }

        _stamp.Clear();
    }

    private void Add(byte b, List<TaskLogLine> lines)
    {
        _line.Add(b);
        _chunkBytes++;
        if (b == (byte)' ' && _prefix.Count > 0)
        {
            RemovePrefix(lines);
        }

        CutFragments(lines);
    }

    // Holds back the bytes that may turn out to be a prefix.
    private void CutFragments(List<TaskLogLine> lines)
    {
        while (_line.Count > maxLineBytes + _prefix.Count)
        {
            lines.Add(CutFragment());
        }
    }

    // Removes the last bytes of the line if they are the prefix of another chunk or line.
    private void RemovePrefix(List<TaskLogLine> lines)
    {
        long offset = _chunkBytes - _prefix.Count;
        if (offset < (_isWithin ? 0 : ChunkBytes))
        {
            return;
        }

        Span<byte> prefix = CollectionsMarshal.AsSpan(_prefix);
        ReadOnlySpan<byte> found = CollectionsMarshal.AsSpan(_line)[^prefix.Length..];
        if (!found.EndsWith(prefix[_stampLength..]) || !TryTime(found[.._stampLength], out DateTimeOffset time))
        {
            return;
        }

        // Drivers such as journald give each chunk a new timestamp, but never change its length. A timestamp that the program printed is
        // almost always older than the engine's.
        int order = found.SequenceCompareTo(prefix);
        bool isChunk = (offset >= ChunkBytes && order == 0) || (offset == ChunkBytes && order > 0);
        bool isLine = mayOmitLineBreaks && offset < ChunkBytes && order > 0;
        if (!isChunk && !isLine)
        {
            return;
        }

        if (isLine)
        {
            found.CopyTo(prefix);
        }

        _line.RemoveRange(_line.Count - prefix.Length, prefix.Length);
        _chunkBytes = 0;
        _isWithin = isChunk;
        if (isLine)
        {
            Flush(lines, isPartial: false);
            _time = time;
        }
    }

    private void EndLine(List<TaskLogLine> lines)
    {
        Flush(lines, isPartial: false);
        _prefix.Clear();
        _chunkBytes = 0;
        _isStamp = true;
        _isWithin = false;
    }

    private void Flush(List<TaskLogLine> lines, bool isPartial)
    {
        while (_line.Count > maxLineBytes)
        {
            lines.Add(CutFragment());
        }

        lines.Add(Cut(_line.Count, isPartial));
    }

    private TaskLogLine CutFragment() => Cut(LogSelection.FragmentLength(CollectionsMarshal.AsSpan(_line), maxLineBytes), isPartial: true);

    // Terminal output uses \r\n line endings. Keep the \r, as "docker logs" does.
    private TaskLogLine Cut(int length, bool isPartial)
    {
        byte[] data = CollectionsMarshal.AsSpan(_line)[..length].ToArray();
        _line.RemoveRange(0, length);
        return new TaskLogLine(_time, stream, data) { Details = _lineDetails, IsPartial = isPartial };
    }

    // The engine uses nine decimal places, but .NET supports seven. Truncate, because rounding up could make a later read skip the line.
    private static bool TryTime(ReadOnlySpan<byte> stamp, out DateTimeOffset time)
    {
        time = default;
        if (stamp.Length < MinTimeBytes || stamp[10] != (byte)'T')
        {
            return false;
        }

        const int secondsEnd = 19;
        const int maxDigits = 7;

        // Docker's own format needs no general parser.
        const int ticksEnd = secondsEnd + 1 + maxDigits;
        if (stamp.Length == ticksEnd + 3 && stamp[^1] == (byte)'Z' && !stamp[ticksEnd..^1].ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            Span<byte> truncated = stackalloc byte[ticksEnd + 1];
            stamp[..ticksEnd].CopyTo(truncated);
            truncated[^1] = (byte)'Z';
            return Utf8Parser.TryParse(truncated, out time, out _, 'O');
        }

        string text = Encoding.ASCII.GetString(stamp);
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
