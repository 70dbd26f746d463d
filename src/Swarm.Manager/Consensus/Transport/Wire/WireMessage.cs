// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Swarm.Manager;

/// <summary>
/// Base class for hand-serialized messages, which use the protobuf readers and writers without allocating an object per entry. Instances
/// use reference equality.
/// </summary>
internal abstract class WireMessage<T> : IMessage<T>, IBufferMessage
    where T : WireMessage<T>
{
    public abstract MessageDescriptor Descriptor { get; }

    public abstract int CalculateSize();

    public abstract void InternalMergeFrom(ref ParseContext input);

    public abstract void InternalWriteTo(ref WriteContext output);

    public void MergeFrom(CodedInputStream input) => input.ReadRawMessage(this);

    public void WriteTo(CodedOutputStream output) => output.WriteRawMessage(this);

    public void MergeFrom(T message) => throw new NotSupportedException("Raft messages cannot be merged.");

    public T Clone() => (T)MemberwiseClone();

    public bool Equals(T? other) => ReferenceEquals(this, other);

    public override bool Equals(object? obj) => ReferenceEquals(this, obj);

    public override int GetHashCode() => base.GetHashCode();
}
