// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <content>Handles incoming messages.</content>
internal sealed partial class GossipMachine
{
    private const int MaxDecompressedPacketBytes = 256 * 1024;
    private const int MaxDataDepth = 4;

    // Pending table sync requests from members we don't know yet.
    private readonly Dictionary<string, (IReadOnlyList<string> Networks, ulong Time)> _tableRequests = new(StringComparer.Ordinal);

    /// <summary>Processes a packet.</summary>
    /// <param name="message">The decrypted message. Do not reuse the buffer, because parts of it may be retained.</param>
    /// <param name="from">The sender's address.</param>
    public void OnPacket(ReadOnlyMemory<byte> message, IPEndPoint from, DateTimeOffset now)
    {
        Step(now, () =>
            Guard(() =>
                GossipReader.Read(message, MaxDecompressedPacketBytes, (kind, content) => Guard(() => OnPacketPart(kind, content, from)))
            )
        );
    }

    /// <summary>Processes a message received on an inbound TCP connection.</summary>
    /// <param name="message">The decrypted message. Do not reuse the buffer, because parts of it may be retained.</param>
    /// <returns>The response to encrypt and send, or null to close the connection without responding.</returns>
    public ReadOnlyMemory<byte>? OnStream(ReadOnlyMemory<byte> message, DateTimeOffset now)
    {
        ReadOnlyMemory<byte>? response = null;
        Step(now, () => Guard(() => GossipReader.Read(message, _context.Options.MaxStreamBytes, (kind, content) =>
                {
                    switch (kind)
                    {
                        case MessageKind.Exchange:
                            var received = ExchangeMessage.Read(content, _context.Options.MaxMembers);
                            response = CreateExchange(received.IsJoin);
                            Merge(received);
                            break;
                        case MessageKind.Ping:
                            if (_prober.OnPing(MessageBody.Read(content, out _)) is { } ack)
                            {
                                response = ack;
                            }

                            break;
                        case MessageKind.Data:
                            uint length = MessageBody.Read(content, out int start).GetNumber("UserMsgLen");
                            if (length > content.Length - start)
                            {
                                throw new InvalidDataException("a message is truncated");
                            }

                            OnData(content.Slice(start, (int)length), isStream: true, isSync: false, depth: 0);
                            break;
                        default:
                            throw new InvalidDataException($"a connection started with an unexpected {kind} message");
                    }
                })));
        return response;
    }

    /// <summary>Processes the result of a connection requested by <see cref="GossipOutput.Connect"/>.</summary>
    /// <param name="id">The connection ID.</param>
    /// <param name="response">
    /// The decrypted response, empty if the message was sent and no response was expected, or null if the connection failed.
    /// </param>
    public void OnConnectionCompleted(long id, ReadOnlyMemory<byte>? response, DateTimeOffset now) => Step(now, () =>
        {
            if (!_connections.Remove(id, out Connection? connection) || response is not { IsEmpty: false } message)
            {
                return;
            }

            Guard(() => GossipReader.Read(message, _context.Options.MaxStreamBytes, (kind, content) =>
                {
                    if (kind == MessageKind.Ack)
                    {
                        _prober.OnAck(MessageBody.Read(content, out _).GetNumber("SeqNo"));
                    }
                    else if (kind == MessageKind.Exchange && connection.Kind != ConnectionKind.Probe)
                    {
                        Merge(ExchangeMessage.Read(content, _context.Options.MaxMembers));
                        OnExchanged(connection);
                    }
                    else
                    {
                        // The peer reported an error, such as a key mismatch.
                        _ignored++;
                    }
                }));
        });

    // Drops a malformed message without affecting the rest of the packet.
    private void Guard(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) when (e is InvalidDataException or InvalidProtocolBufferException)
        {
            _ignored++;
        }
    }

    private void OnPacketPart(MessageKind kind, ReadOnlyMemory<byte> content, IPEndPoint from)
    {
        if (kind == MessageKind.Data)
        {
            OnData(content, isStream: false, isSync: false, depth: 0);
            return;
        }

        var body = MessageBody.Read(content, out _);
        switch (kind)
        {
            case MessageKind.Ping:
                if (_prober.OnPing(body) is { } ack)
                {
                    _context.Send(FailureDetector.GetSource(body) ?? from, ack);
                }

                break;
            case MessageKind.IndirectPing:
                _prober.OnIndirectPing(body, from);
                break;
            case MessageKind.Ack:
                _prober.OnAck(body.GetNumber("SeqNo"));
                break;
            case MessageKind.Nack:
                break;
            case MessageKind.Alive when MemberAnnouncement.ReadAlive(body) is { } member:
                _members.OnAlive(member);
                break;
            case MessageKind.Suspect:
                _members.OnFailureReport(FailureReport.Read(body), MemberState.Suspect);
                break;
            case MessageKind.Dead:
                var accusation = FailureReport.Read(body);
                _members.OnFailureReport(accusation, accusation.From == accusation.Member ? MemberState.Left : MemberState.Dead);
                break;
            default:
                _ignored++;
                break;
        }
    }

    private void Merge(ExchangeMessage message)
    {
        foreach (MemberAnnouncement member in message.Members)
        {
            _members.OnListed(member);
        }

        if (message.Data.IsEmpty)
        {
            return;
        }

        Data data = Data.Parser.ParseFrom(message.Data.Span);
        if (data.Kind == DataKind.AttachmentList)
        {
            AttachmentList list = AttachmentList.Parser.ParseFrom(data.Content);
            foreach (Attachment attachment in list.Attachments)
            {
                _database.OnAttachment(attachment, []);
            }

            if (message.Members.FirstOrDefault(m => m.Name == list.Member) is { } sender)
            {
                _members.OnContact(sender);
                _prober.OnContact(sender.Name);
            }
        }
    }

    private void OnData(ReadOnlyMemory<byte> message, bool isStream, bool isSync, int depth)
    {
        if (depth > MaxDataDepth)
        {
            throw new InvalidDataException("a message is nested too deeply");
        }

        Data data = Data.Parser.ParseFrom(message.Span);
        switch (data.Kind)
        {
            case DataKind.Member:
                _database.OnMemberEvent(MemberEvent.Parser.ParseFrom(data.Content), message.Span);
                break;
            case DataKind.Attachment:
                AttachmentEvent change = AttachmentEvent.Parser.ParseFrom(data.Content);
                _database.OnAttachment(
                    new Attachment
                    {
                        Member = change.Member,
                        Network = change.Network,
                        Time = change.Time,
                        HasLeft = change.Change == AttachmentEvent.Types.Change.Left,
                    },
                    message.Span
                );
                break;
            case DataKind.Entry:
                _database.OnEntry(EntryEvent.Parser.ParseFrom(data.Content), message.Span, isSync);
                break;
            case DataKind.Batch:
                foreach (Batch.Types.Item item in Batch.Parser.ParseFrom(data.Content).Items)
                {
                    Guard(() => OnData(item.Data.Memory, isStream, isSync, depth + 1));
                }

                break;
            case DataKind.TableSync when isStream:
                OnTableSync(TableSync.Parser.ParseFrom(data.Content), depth);
                break;
            default:
                _ignored++;
                break;
        }
    }

    private void OnTableSync(TableSync message, int depth)
    {
        if (!message.Data.IsEmpty)
        {
            OnData(message.Data.Memory, isStream: false, isSync: true, depth + 1);
        }

        List<string> common = [.. message.Networks.Distinct(StringComparer.Ordinal).Where(_database.Networks.ContainsKey)];
        foreach (string commonNetwork in common)
        {
            _database.Networks[commonNetwork].IsSynchronized = true;
        }

        if (message.IsRequest && NetworkDatabase.CanRespond(message.Time))
        {
            if (_members.Find(message.Member) is { } sender)
            {
                Respond(sender, common, message.Time);
                return;
            }

            // A new member's request can arrive before its announcement.
            if (_tableRequests.Count == MaxConnections)
            {
                _tableRequests.Clear();
            }

            _tableRequests[message.Member] = (common, message.Time);
        }
    }

    // Respond even if there are no entries. Otherwise Docker waits up to 30 s before using the network.
    private void Respond(Member sender, IReadOnlyList<string> networks, ulong time) =>
        Connect(sender, ConnectionKind.Tables, CreateDataStream(_database.CreateTableSync(networks, time)));
}
