// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;

namespace Swarm.Networking.Dns;

/// <summary>Enumerates the records in one section of a DNS message.</summary>
internal ref struct DnsRecords
{
    private readonly ReadOnlySpan<byte> _message;
    private int _next;
    private int _remaining;
    private DnsRecord _current;

    /// <summary>Creates an enumerator over the records starting at the given message offset.</summary>
    public DnsRecords(ReadOnlySpan<byte> message, int start, int count)
    {
        _message = message;
        _next = start;
        _remaining = count;
    }

    /// <summary>Gets the current record.</summary>
    public readonly DnsRecord Current => _current;

    /// <summary>The number of remaining records.</summary>
    public readonly int Count => _remaining;

    /// <summary>Moves to the next record.</summary>
    /// <returns>False if there are no more records.</returns>
    public bool MoveNext()
    {
        if (_remaining == 0 || !DnsRecord.TryRead(_message, ref _next, out _current))
        {
            return false;
        }

        _remaining--;
        return true;
    }

    /// <summary>Returns this instance to support <c>foreach</c>.</summary>
    public readonly DnsRecords GetEnumerator() => this;
}
