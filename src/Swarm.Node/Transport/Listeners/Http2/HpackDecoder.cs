// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Hosting;

/// <summary>
/// Decodes header blocks (RFC 7541). To keep its dynamic table in sync with the client's, the decoder must see every header block on the
/// connection, in order. Not thread-safe.
/// </summary>
/// <param name="maxTableSize">The maximum dynamic table size the client may use (SETTINGS_HEADER_TABLE_SIZE).</param>
/// <param name="maxListSize">The maximum size of a decoded block, measured as the sum of its fields' table entry sizes.</param>
internal sealed class HpackDecoder(int maxTableSize, int maxListSize)
{
    private readonly int _maxTableSize = maxTableSize;

    // Newest entry first, to match HPACK indexing.
    private readonly LinkedList<HeaderField> _table = new();
    private int _tableSize;
    private int _tableLimit = maxTableSize;

    /// <summary>Gets the entries in the dynamic table, newest first.</summary>
    public IReadOnlyCollection<HeaderField> Table => _table;

    /// <summary>Gets the size of the dynamic table (RFC 7541 §4.1).</summary>
    public int TableSize => _tableSize;

    /// <summary>Decodes one complete header block.</summary>
    /// <exception cref="HpackException">The block is malformed or too large.</exception>
    public List<HeaderField> Decode(ReadOnlySpan<byte> block)
    {
        var fields = new List<HeaderField>();
        int size = 0;
        while (!block.IsEmpty)
        {
            byte first = block[0];
            if ((first & 0xe0) == 0x20)
            {
                Resize(ReadInteger(ref block, 5), fields.Count);
                continue;
            }

            HeaderField field = (first & 0x80) != 0 ? Get(ReadInteger(ref block, 7)) : ReadLiteral(ref block, first);
            size += field.Size;
            if (size > maxListSize)
            {
                throw new HpackException($"the headers are larger than {maxListSize} bytes");
            }

            fields.Add(field);
        }

        return fields;
    }

    private HeaderField ReadLiteral(ref ReadOnlySpan<byte> block, byte first)
    {
        bool indexed = (first & 0x40) != 0;
        bool sensitive = (first & 0xf0) == 0x10;
        int index = ReadInteger(ref block, indexed ? 6 : 4);
        byte[] name = index == 0 ? ReadString(ref block) : Get(index).Name;
        var field = new HeaderField(name, ReadString(ref block), sensitive);
        if (indexed)
        {
            Add(field);
        }

        return field;
    }

    private void Add(HeaderField field)
    {
        // A field that is larger than the table empties the table and is not added (RFC 7541 §4.4).
        Evict(_tableLimit - field.Size);
        if (field.Size <= _tableLimit)
        {
            _table.AddFirst(field);
            _tableSize += field.Size;
        }
    }

    private void Resize(int limit, int fieldsBefore)
    {
        if (fieldsBefore > 0 || limit > _maxTableSize)
        {
            throw new HpackException("the client sent an invalid header table size update");
        }

        _tableLimit = limit;
        Evict(limit);
    }

    private void Evict(int limit)
    {
        while (_tableSize > limit && _table.Last is { } oldest)
        {
            _tableSize -= oldest.Value.Size;
            _table.RemoveLast();
        }
    }

    private HeaderField Get(int index)
    {
        if (index >= 1 && index <= HpackStaticTable.Count)
        {
            return HpackStaticTable.Get(index);
        }

        int at = index - HpackStaticTable.Count - 1;
        return at >= 0 && at < _table.Count ? _table.ElementAt(at) : throw new HpackException($"the header tables have no entry {index}");
    }

    private static int ReadInteger(ref ReadOnlySpan<byte> block, int prefixBits)
    {
        int mask = (1 << prefixBits) - 1;
        int value = block[0] & mask;
        block = block[1..];
        if (value < mask)
        {
            return value;
        }

        for (int shift = 0; ; shift += 7)
        {
            // No valid integer needs more than four continuation bytes.
            if (block.IsEmpty || shift > 21)
            {
                throw new HpackException("an integer in the headers is truncated or too large");
            }

            byte next = block[0];
            block = block[1..];
            value += (next & 0x7f) << shift;
            if ((next & 0x80) == 0)
            {
                return value;
            }
        }
    }

    private byte[] ReadString(ref ReadOnlySpan<byte> block)
    {
        if (block.IsEmpty)
        {
            throw new HpackException("a string in the headers is truncated");
        }

        bool huffman = (block[0] & 0x80) != 0;
        int length = ReadInteger(ref block, 7);
        if (length > block.Length || length > maxListSize)
        {
            throw new HpackException("a string in the headers is truncated or too long");
        }

        ReadOnlySpan<byte> data = block[..length];
        block = block[length..];
        return huffman ? HpackHuffman.Decode(data) : data.ToArray();
    }
}

/// <summary>A raw header name and value. Sensitive headers must never be indexed (RFC 7541 §7.1.3).</summary>
internal readonly record struct HeaderField(byte[] Name, byte[] Value, bool IsSensitive = false)
{
    /// <summary>Gets the size of this header in a dynamic table (RFC 7541 §4.1).</summary>
    public int Size => Name.Length + Value.Length + 32;
}

/// <summary>The static table from RFC 7541, Appendix A. Indexes are 1-based.</summary>
internal static class HpackStaticTable
{
    private static readonly HeaderField[] Entries = Build(
        ":authority",
        ":method=GET",
        ":method=POST",
        ":path=/",
        ":path=/index.html",
        ":scheme=http",
        ":scheme=https",
        ":status=200",
        ":status=204",
        ":status=206",
        ":status=304",
        ":status=400",
        ":status=404",
        ":status=500",
        "accept-charset",
        "accept-encoding=gzip, deflate",
        "accept-language",
        "accept-ranges",
        "accept",
        "access-control-allow-origin",
        "age",
        "allow",
        "authorization",
        "cache-control",
        "content-disposition",
        "content-encoding",
        "content-language",
        "content-length",
        "content-location",
        "content-range",
        "content-type",
        "cookie",
        "date",
        "etag",
        "expect",
        "expires",
        "from",
        "host",
        "if-match",
        "if-modified-since",
        "if-none-match",
        "if-range",
        "if-unmodified-since",
        "last-modified",
        "link",
        "location",
        "max-forwards",
        "proxy-authenticate",
        "proxy-authorization",
        "range",
        "referer",
        "refresh",
        "retry-after",
        "server",
        "set-cookie",
        "strict-transport-security",
        "transfer-encoding",
        "user-agent",
        "vary",
        "via",
        "www-authenticate"
    );

    public static int Count => Entries.Length;

    public static HeaderField Get(int index) => Entries[index - 1];

    private static HeaderField[] Build(params string[] entries) =>
        [
            .. entries.Select(entry =>
            {
                string[] parts = entry.Split('=', 2);
                return new HeaderField(Encoding.ASCII.GetBytes(parts[0]), Encoding.ASCII.GetBytes(parts.Length > 1 ? parts[1] : ""));
            }),
        ];
}

/// <summary>Thrown if a client sends data that is not valid HTTP/2. The connection must be closed.</summary>
internal sealed class HpackException(string message) : Exception(message);
