// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>The extension headers before one tar entry: pax records, and GNU tar's long names.</summary>
internal sealed class TarAttributes
{
    private const int MaxBytes = 64 << 20;
    private const string PathKey = "path";
    private const string LinkKey = "linkpath";
    private const string SparsePathKey = "GNU.sparse.name";

    // A key can repeat, as in the list of a sparse file's holes.
    private readonly List<(string Key, string Value)> _records = [];
    private readonly List<byte[]> _blocks = [];
    private long _length;

    /// <summary>Gets the headers and their contents, as they were read.</summary>
    public IReadOnlyList<byte[]> Blocks => _blocks;

    public string? Path => Find(SparsePathKey) ?? Find(PathKey);

    public string? LinkTarget => Find(LinkKey);

    public long? Size
    {
        get
        {
            if (Find("size") is not { } text)
            {
                return null;
            }

            bool isValid = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long size) && size <= long.MaxValue / 2;
            return isValid ? size : throw Corrupt();
        }
    }

    public static bool IsExtension(TarHeader header) => header.Type is TarHeader.ExtendedType or 'L' or 'K';

    /// <summary>Returns a buffer for an extension's padded content, unless the extensions are too large together.</summary>
    public byte[] Reserve(TarHeader header)
    {
        _length += TarHeader.Length + header.Size;
        return _length <= MaxBytes ? new byte[TarHeader.Pad(header.Size)] : throw Corrupt();
    }

    public void Add(TarHeader header, byte[] content)
    {
        _blocks.AddRange(header.Block, content);
        ReadOnlySpan<byte> records = content.AsSpan(0, (int)header.Size);
        if (header.Type != TarHeader.ExtendedType)
        {
            _records.Add((header.Type == 'L' ? PathKey : LinkKey, TarHeader.ParseText(records)));
            return;
        }

        // Each record is "LENGTH KEY=VALUE\n", where LENGTH counts the whole record.
        while (!records.IsEmpty)
        {
            if (!Utf8Parser.TryParse(records, out int length, out int digits) || length < digits + 3 || length > records.Length)
            {
                throw Corrupt();
            }

            string[] record = Encoding.Latin1.GetString(records[(digits + 1)..(length - 1)]).Split('=', 2);
            _records.Add(record.Length == 2 ? (record[0], record[1]) : throw Corrupt());
            records = records[length..];
        }
    }

    /// <summary>Returns a single pax extension that has these attributes, and gives the entry another name.</summary>
    /// <param name="linkTarget">The new target of a hard link, or null.</param>
    public byte[][] Rename(string path, string? linkTarget)
    {
        Set(Find(SparsePathKey) is null ? PathKey : SparsePathKey, path);
        if (linkTarget is not null)
        {
            Set(LinkKey, linkTarget);
        }

        string text = string.Concat(_records.Select(static record => Format($" {record.Key}={record.Value}\n")));
        byte[] content = new byte[TarHeader.Pad(text.Length)];
        Encoding.Latin1.GetBytes(text, content);
        return [TarHeader.CreateExtended(text.Length).Block, content];
    }

    private static string Format(string record)
    {
        int length = record.Length;
        while ($"{length}".Length + record.Length != length)
        {
            length++;
        }

        return $"{length}{record}";
    }

    private static SwarmException Corrupt() =>
        new(SwarmErrorCode.InvalidArgument, "the archive has a corrupt extended header, so nothing was imported");

    private string? Find(string key)
    {
        string? value = _records.FindLast(record => record.Key == key).Value;
        return string.IsNullOrEmpty(value) ? null : value;
    }

    private void Set(string key, string value)
    {
        _records.RemoveAll(record => record.Key == key);
        _records.Add((key, value));
    }
}
