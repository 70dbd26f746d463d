// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Collects the outputs of a state machine, in order. Not thread-safe.</summary>
public class MachineOutputs
{
    private List<MachineOutput> _outputs = [];

    internal void Add(MachineOutput output) => _outputs.Add(output);

    /// <summary>Writes a message to a stream. Each stream has at most one message in flight.</summary>
    public void Send<T>(long stream, T message) => Add(new MachineOutput.Send<T>(stream, message));

    /// <summary>Closes a stream, successfully if the error is null. The error is copied because each stream throws it separately.</summary>
    public void Close(long stream, SwarmException? error) =>
        Add(
            new MachineOutput.CloseStream(
                stream,
                error is null ? null : new SwarmException(error.Code, error.Message) { Reason = error.Reason, Arguments = error.Arguments }
            )
        );

    /// <summary>Responds to a pending call. A null error means success.</summary>
    internal void Respond(long request, SwarmException? error, object? response = null) =>
        Add(new MachineOutput.Respond(request, error, response));

    /// <summary>Discards any pending outputs.</summary>
    internal void Clear() => _outputs.Clear();

    /// <summary>Returns the outputs since the last call, and clears the list.</summary>
    internal IReadOnlyList<MachineOutput> Take()
    {
        if (_outputs.Count == 0)
        {
            return [];
        }

        List<MachineOutput> taken = _outputs;
        _outputs = [];
        return taken;
    }
}

/// <summary>
/// An action requested by a state machine. <see cref="LeaderMachineRunner"/> executes the types nested here, and the owning service
/// executes the rest.
/// </summary>
internal abstract record MachineOutput
{
    /// <summary>Write a message to a stream, then report that it was written.</summary>
    public abstract record Send(long Stream) : MachineOutput
    {
        public abstract object Content { get; }
    }

    /// <inheritdoc cref="Send"/>
    public sealed record Send<T>(long Stream, T Message) : Send(Stream)
    {
        public override object Content => Message!;
    }

    /// <summary>Close a stream after its queued messages are written.</summary>
    public sealed record CloseStream(long Stream, SwarmException? Reason) : MachineOutput;

    /// <summary>Respond to a call. If both the error and the response are null, the caller receives an empty message.</summary>
    public sealed record Respond(long Request, SwarmException? Error, object? Response = null) : MachineOutput;
}
