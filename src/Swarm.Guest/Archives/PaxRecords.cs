// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using static Swarm.Guest.TarFormat;

namespace Swarm.Guest;

/// <summary>The values of extended headers, which override those of the ordinary header after them.</summary>
internal sealed class PaxRecords(PaxRecords? global)
{
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _values = [];
    private long _bytes;

    /// <summary>Gets the offsets and lengths of a sparse file in GNU's formats 0.0 and 0.1.</summary>
    public List<long> SparseMap { get; } = [];

    public static long ParseNumber(ReadOnlySpan<byte> text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long value) ? value : throw Damaged();

    /// <summary>Returns room for a header's content, unless the headers are too large together.</summary>
    public byte[] Reserve(long length) =>
        length <= MaxExtendedBytes && (_bytes += length) <= MaxExtendedBytes
            ? new byte[length]
            : throw Invalid($"an entry has over {MaxExtendedBytes >> 20} MiB of headers");

    public void Set(string key, ReadOnlyMemory<byte> value)
    {
        // More attributes than this don't fit the kernel's list of names.
        const int maxKeys = 16 * 1024;
        _values[key] = _values.Count < maxKeys ? value : throw Damaged();
    }

    public void Parse(ReadOnlyMemory<byte> records)
    {
        while (!records.IsEmpty)
        {
            int space = records.Span.IndexOf((byte)' ');
            long length = space > 0 ? ParseNumber(records.Span[..space]) : 0;
            if (length < space + 3 || length > records.Length || records.Span[(int)length - 1] != '\n')
            {
                throw Damaged();
            }

            ReadOnlyMemory<byte> record = records[(space + 1)..((int)length - 1)];
            int equals = record.Span.IndexOf((byte)'=');
            Add(equals > 0 ? RawPath.From(record.Span[..equals]) : throw Damaged(), record[(equals + 1)..]);
            records = records[(int)length..];
        }
    }

    public ReadOnlyMemory<byte>? Find(string key) => _values.TryGetValue(key, out ReadOnlyMemory<byte> value) ? value : global?.Find(key);

    public string? FindText(string key) => Find(key) is { IsEmpty: false } value ? RawPath.From(value.Span) : null;

    public long? FindNumber(string key) => Find(key) is { IsEmpty: false } value ? ParseNumber(value.Span) : null;

    public FileTime? FindTime(string key)
    {
        if (FindText(key) is not { } text)
        {
            return null;
        }

        string[] parts = text.TrimStart('-').Split('.', 2);
        long seconds = ParseNumber(RawPath.ToBytes(parts[0]));
        long nanoseconds = parts.Length > 1 ? ParseNumber(RawPath.ToBytes(parts[1].PadRight(9, '0')[..9])) : 0;
        if (text[0] != '-')
        {
            return new FileTime(seconds, nanoseconds);
        }

        return nanoseconds == 0 ? new FileTime(-seconds, 0) : new FileTime(-seconds - 1, 1_000_000_000 - nanoseconds);
    }

    public Dictionary<string, byte[]> GetAttributes()
    {
        Dictionary<string, byte[]> attributes = [];
        foreach ((string key, ReadOnlyMemory<byte> value) in _values)
        {
            if (key.StartsWith(AttributePrefix, StringComparison.Ordinal))
            {
                string name = key[AttributePrefix.Length..].Replace("%3D", "=", StringComparison.Ordinal);
                attributes[name.Replace("%25", "%", StringComparison.Ordinal)] = value.ToArray();
            }
        }

        foreach (string kind in (ReadOnlySpan<string>)["access", "default"])
        {
            if (FindText($"SCHILY.acl.{kind}") is { } text && !attributes.ContainsKey($"system.posix_acl_{kind}"))
            {
                attributes[$"system.posix_acl_{kind}"] = TextAcl.ToAttribute(text);
            }
        }

        return attributes;
    }

    private static GuestException Damaged() => Invalid("an extended header is damaged");

    private void Add(string key, ReadOnlyMemory<byte> value)
    {
        if (key is "GNU.sparse.offset" or "GNU.sparse.numbytes" or "GNU.sparse.map")
        {
            foreach (Range number in value.Span.Split((byte)','))
            {
                TarReader.AddToMap(SparseMap, ParseNumber(value.Span[number]));
            }
        }
        else
        {
            Set(key, value);
        }
    }
}
