// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Runtime.InteropServices;
using Google.Protobuf;
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>A message in transit, held as bytes or a deep copy so that sender and receiver never share mutable state.</summary>
internal sealed class Packet
{
    private readonly object _content;

    private Packet(object content, int size)
    {
        _content = content;
        Size = size;
    }

    /// <summary>Gets the serialized size of the message.</summary>
    public int Size { get; }

    /// <summary>Gets the serialized message. Not valid for messages passed as objects.</summary>
    public byte[] Bytes => (byte[])_content;

    /// <summary>Creates a packet that takes ownership of the received bytes.</summary>
    public static Packet Of(byte[] bytes) => new(bytes, bytes.Length);

    /// <summary>Creates a packet from a message, which the sender can safely modify afterward.</summary>
    /// <exception cref="RpcException">ResourceExhausted: the message is too large.</exception>
    public static Packet Of<T>(T message, Marshaller<T> marshaller, int maxSize, bool asObject)
    {
        if (asObject && message is IMessage protobuf and IDeepCloneable<T> original)
        {
            int size = CheckSize(protobuf.CalculateSize(), maxSize);
            return new Packet(original.Clone()!, size);
        }

        var context = new Serialization();
        marshaller.ContextualSerializer(message, context);
        byte[] bytes = context.Result();
        return new Packet(bytes, CheckSize(bytes.Length, maxSize));
    }

    /// <summary>Gets the message and transfers ownership to the receiver. Call only once.</summary>
    public T Open<T>(Marshaller<T> marshaller) =>
        _content switch
        {
            byte[] bytes => marshaller.ContextualDeserializer(new Deserialization(bytes)),
            T message => message,

            // The two sides use different but wire-compatible types, as in the networks stream.
            _ => marshaller.ContextualDeserializer(new Deserialization(((IMessage)_content).ToByteArray())),
        };

    private static int CheckSize(int size, int maxSize) =>
        size <= maxSize
            ? size
            : throw new RpcException(new Status(StatusCode.ResourceExhausted, $"the message is {size} bytes, but the limit is {maxSize}"));

    private sealed class Serialization : SerializationContext
    {
        private ArrayBufferWriter<byte> _writer = new();
        private byte[]? _payload;

        public byte[] Result()
        {
            if (_payload is not null)
            {
                return _payload;
            }

            MemoryMarshal.TryGetArray(_writer.WrittenMemory, out ArraySegment<byte> written);
            return _writer.FreeCapacity == 0 ? written.Array! : written.ToArray();
        }

        public override void Complete(byte[] payload) => _payload = payload;

        public override IBufferWriter<byte> GetBufferWriter() => _writer;

        public override void Complete() { }

        public override void SetPayloadLength(int payloadLength) => _writer = new ArrayBufferWriter<byte>(Math.Max(1, payloadLength));
    }

    private sealed class Deserialization(byte[] bytes) : DeserializationContext
    {
        public override int PayloadLength => bytes.Length;

        public override byte[] PayloadAsNewBuffer() => [.. bytes];

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => new(bytes);
    }
}
