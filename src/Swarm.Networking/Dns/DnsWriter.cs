// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Runtime.CompilerServices;

namespace Swarm.Networking.Dns;

/// <summary>
/// Writes a DNS message to a buffer without allocating. Add the question first, then the answers, then the EDNS record. Repeated names are
/// compressed (RFC 1035 §4.1.4). When an item does not fit, the message is left unchanged and the method returns false.
/// </summary>
internal ref struct DnsWriter
{
    /// <summary>The length in bytes of the record that <see cref="TryAddEdns"/> writes.</summary>
    internal const int EdnsBytes = 11;

    // The largest offset that fits in a 14-bit compression pointer.
    private const int MaxPointerTarget = 0x3FFF;
    private const int FixedBytes = 10;
    private readonly Span<byte> _message;
    private int _end;
    private Labels _labels;
    private int _labelCount;

    /// <summary>Creates a writer and writes the message header.</summary>
    /// <param name="message">The buffer, at least 12 bytes. At most 65,535 bytes are used.</param>
    /// <param name="id">The message ID. A response must echo the query's ID.</param>
    /// <param name="code">The response code. For values above 15, also call <see cref="TryAddEdns"/>.</param>
    /// <exception cref="ArgumentException">The buffer is too small for the header.</exception>
    public DnsWriter(Span<byte> message, ushort id, DnsFlags flags, DnsResponseCode code = DnsResponseCode.NoError)
    {
        if (message.Length < DnsMessage.HeaderBytes)
        {
            throw new ArgumentException("The buffer is too small for the message header. It needs at least 12 bytes.", nameof(message));
        }

        _message = message[..Math.Min(message.Length, ushort.MaxValue)];
        _end = _message.Length;
        Length = DnsMessage.HeaderBytes;
        _message[..DnsMessage.HeaderBytes].Clear();
        BinaryPrimitives.WriteUInt16BigEndian(_message, id);
        BinaryPrimitives.WriteUInt16BigEndian(_message[2..], (ushort)((int)flags | ((int)code & 0xF)));
    }

    /// <summary>Gets the number of bytes written so far.</summary>
    public int Length { get; private set; }

    /// <summary>Reserves space for <see cref="TryAddEdns"/> so that answers cannot use it up.</summary>
    internal void ReserveEdns() => _end = Math.Max(Length, _message.Length - EdnsBytes);

    /// <summary>Adds flags to the message header.</summary>
    /// <param name="flags">The flags, for example <see cref="DnsFlags.Truncated"/>.</param>
    internal readonly void AddFlags(DnsFlags flags) =>
        BinaryPrimitives.WriteUInt16BigEndian(_message[2..], (ushort)(BinaryPrimitives.ReadUInt16BigEndian(_message[2..]) | (int)flags));

    /// <summary>Adds the question. Call this method first.</summary>
    /// <returns>False if the question does not fit.</returns>
    /// <exception cref="InvalidOperationException">The message is not empty.</exception>
    public bool TryAddQuestion(DnsName name, DnsRecordType type)
    {
        ThrowIfNotEmpty();
        int at = Length;
        if (!TryPutName(name, ref at) || _end - at < 4)
        {
            return ResetLabels(0);
        }

        BinaryPrimitives.WriteUInt16BigEndian(_message[at..], (ushort)type);
        BinaryPrimitives.WriteUInt16BigEndian(_message[(at + 2)..], DnsQuestion.Internet);
        IncrementCount(4);
        Length = at + 4;
        return true;
    }

    /// <summary>Copies a query's question verbatim, because some clients verify that the response preserves its casing.</summary>
    /// <param name="question">The question to copy.</param>
    /// <returns>False if the question does not fit.</returns>
    /// <exception cref="InvalidOperationException">The message is not empty.</exception>
    /// <exception cref="ArgumentException">The question is empty.</exception>
    internal bool TryAddQuestion(DnsQuestion question)
    {
        ThrowIfNotEmpty();
        if (question.Bytes.IsEmpty)
        {
            throw new ArgumentException("The question is empty because the source message has no question section.", nameof(question));
        }

        if (!question.Bytes.TryCopyTo(_message[Length.._end]))
        {
            return false;
        }

        IncrementCount(4);
        AddLabel(Length);
        Length += question.Bytes.Length;
        return true;
    }

    /// <summary>Adds an answer.</summary>
    /// <param name="owner">The record's owner name.</param>
    /// <param name="type">The record type.</param>
    /// <param name="timeToLive">How long the record may be cached, in seconds.</param>
    /// <param name="data">The record data, which is copied verbatim.</param>
    /// <returns>False if the answer does not fit.</returns>
    internal bool TryAddAnswer(DnsName owner, DnsRecordType type, uint timeToLive, ReadOnlySpan<byte> data)
    {
        int at = Length,
            known = _labelCount;
        if (!TryPutName(owner, ref at) || _end - at < FixedBytes || !data.TryCopyTo(_message[(at + FixedBytes).._end]))
        {
            return ResetLabels(known);
        }

        EndAnswer(at, type, timeToLive, data.Length);
        return true;
    }

    /// <summary>Adds an answer whose data is a name (PTR, CNAME or NS).</summary>
    /// <param name="owner">The record's owner name.</param>
    /// <param name="type">The record type.</param>
    /// <param name="timeToLive">How long the record may be cached, in seconds.</param>
    /// <param name="target">The name that the record points to.</param>
    /// <returns>False if the answer does not fit.</returns>
    internal bool TryAddAnswer(DnsName owner, DnsRecordType type, uint timeToLive, DnsName target)
    {
        int at = Length,
            known = _labelCount;
        if (!TryPutName(owner, ref at))
        {
            return ResetLabels(known);
        }

        int end = at + FixedBytes;
        if (!TryPutName(target, ref end))
        {
            return ResetLabels(known);
        }

        EndAnswer(at, type, timeToLive, end - at - FixedBytes);
        return true;
    }

    /// <summary>Adds an answer for the queried name. This overload is faster because it skips the compression lookup.</summary>
    internal bool TryAddAnswer(DnsRecordType type, uint timeToLive, ReadOnlySpan<byte> data)
    {
        int at = Length;
        if (!TryPutPointer(DnsMessage.HeaderBytes, ref at) || _end - at < FixedBytes || !data.TryCopyTo(_message[(at + FixedBytes).._end]))
        {
            return false;
        }

        EndAnswer(at, type, timeToLive, data.Length);
        return true;
    }

    /// <summary>Adds the EDNS record (RFC 6891). Call this method last.</summary>
    /// <param name="udpBytes">The largest UDP message in bytes that the sender accepts.</param>
    /// <param name="dnssecOk">Whether to request DNSSEC signatures. A response must echo the query's value (RFC 3225 §3).</param>
    /// <param name="code">The response code passed to the constructor. This record carries its upper bits.</param>
    /// <returns>False if the record does not fit.</returns>
    public bool TryAddEdns(ushort udpBytes, bool dnssecOk = false, DnsResponseCode code = DnsResponseCode.NoError)
    {
        if (_message.Length - Length < EdnsBytes)
        {
            return false;
        }

        Span<byte> record = _message.Slice(Length, EdnsBytes);
        record.Clear();
        record[2] = (byte)DnsRecordType.Opt;
        BinaryPrimitives.WriteUInt16BigEndian(record[3..], udpBytes);
        record[5] = (byte)((int)code >> 4);
        record[7] = (byte)(dnssecOk ? 0x80 : 0);
        IncrementCount(10);
        Length += EdnsBytes;
        _end = Length;
        return true;
    }

    private readonly void IncrementCount(int position) =>
        BinaryPrimitives.WriteUInt16BigEndian(
            _message[position..],
            (ushort)(BinaryPrimitives.ReadUInt16BigEndian(_message[position..]) + 1)
        );

    private readonly void ThrowIfNotEmpty()
    {
        if (Length > DnsMessage.HeaderBytes)
        {
            throw new InvalidOperationException("The message is not empty. Add a single question before any records.");
        }
    }

    private void EndAnswer(int at, DnsRecordType type, uint timeToLive, int length)
    {
        Span<byte> fixedPart = _message.Slice(at, FixedBytes);
        BinaryPrimitives.WriteUInt16BigEndian(fixedPart, (ushort)type);
        BinaryPrimitives.WriteUInt16BigEndian(fixedPart[2..], DnsQuestion.Internet);
        BinaryPrimitives.WriteUInt32BigEndian(fixedPart[4..], timeToLive);
        BinaryPrimitives.WriteUInt16BigEndian(fixedPart[8..], (ushort)length);
        IncrementCount(6);
        Length = at + FixedBytes + length;
    }

    // Writes labels until the remaining suffix matches an earlier name, then writes a compression pointer to it.
    private bool TryPutName(DnsName name, ref int at)
    {
        (ReadOnlySpan<byte> bytes, int next) = name;
        int known = _labelCount;
        while (true)
        {
            var rest = new DnsName(bytes, next);
            ReadOnlySpan<byte> label = DnsName.NextLabel(bytes, ref next);
            if (label.IsEmpty)
            {
                if (at >= _end)
                {
                    return false;
                }

                _message[at++] = 0;
                return true;
            }

            if (Find(rest, known) is > 0 and int position)
            {
                return TryPutPointer(position, ref at);
            }

            if (_end - at <= label.Length)
            {
                return false;
            }

            AddLabel(at);
            _message[at++] = (byte)label.Length;
            label.CopyTo(_message[at..]);
            at += label.Length;
        }
    }

    private readonly bool TryPutPointer(int position, ref int at) =>
        BinaryPrimitives.TryWriteUInt16BigEndian(_message[Math.Min(at, _end).._end], (ushort)(0xC000 | position)) && (at += 2) > 0;

    private readonly int Find(DnsName name, int known)
    {
        for (int i = 0; i < known; i++)
        {
            if (new DnsName(_message, _labels[i]).Matches(name))
            {
                return _labels[i];
            }
        }

        return 0;
    }

    // Discards the labels of a name that did not fit, so that later pointers cannot refer to them. Always returns false.
    private bool ResetLabels(int known)
    {
        _labelCount = known;
        return false;
    }

    private void AddLabel(int at)
    {
        if (_labelCount < Labels.Count && at <= MaxPointerTarget)
        {
            _labels[_labelCount++] = (ushort)at;
        }
    }

    // Label offsets available as compression targets. Kept small because every new name is compared against all of them.
    [InlineArray(Count)]
    private struct Labels
    {
        internal const int Count = 24;
        private ushort _first;
    }
}
