// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Logging;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Base class for a state machine with typed commands and results, which are serialized as JSON, including public fields and tuples. A
/// command that does not survive a JSON round trip is rejected before it is proposed. Calls never overlap.
/// </summary>
/// <typeparam name="TCommand">The command type. Declare its subtypes with <see cref="JsonDerivedTypeAttribute"/>.</typeparam>
/// <typeparam name="TResult">The result type.</typeparam>
public abstract class RaftStateMachine<TCommand, TResult> : RaftStateMachine, ITypedStateMachine
{
    private const byte Success = 0;
    private const byte Error = 1;

    private readonly JsonTypeInfo<TCommand> _commands;
    private readonly JsonTypeInfo<TResult> _results;

    /// <summary>Uses reflection-based serialization, with enums stored by name.</summary>
    [RequiresUnreferencedCode(CommandJson.NeedsReflection)]
    [RequiresDynamicCode(CommandJson.NeedsReflection)]
    protected RaftStateMachine()
        : this(JsonSerializerOptions.Default) { }

    /// <summary>Uses reflection-based serialization with custom options, such as converters.</summary>
    /// <param name="options">The options to copy. Fields are always included, and unknown properties are always errors.</param>
    [RequiresUnreferencedCode(CommandJson.NeedsReflection)]
    [RequiresDynamicCode(CommandJson.NeedsReflection)]
    protected RaftStateMachine(JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        JsonSerializerOptions strict = CommandJson.CreateReflectionOptions(options);
        _commands = strict.GetTypeInfo<TCommand>();
        _results = strict.GetTypeInfo<TResult>();
    }

    /// <summary>Uses source-generated serialization, for trimming and Native AOT.</summary>
    /// <param name="context">A context for both types. Set its <c>UseStringEnumConverter</c> option to store enums by name.</param>
    /// <exception cref="NotSupportedException">The context lacks the command type or the result type.</exception>
    protected RaftStateMachine(JsonSerializerContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        JsonSerializerOptions strict = CommandJson.CreateOptions(context.Options, context);
        strict.MakeReadOnly();
        _commands = strict.GetTypeInfo<TCommand>();
        _results = strict.GetTypeInfo<TResult>();
    }

    // Marks commands that passed the proposer's round-trip check. Every version rejects unmarked data, so members cannot disagree on it.
    private static ReadOnlySpan<byte> Marker => [0xFF, 0x52, 0x4A, 0x01];

    /// <summary>Applies a command. To refuse one, return a result that says so: if this method throws, the member stops.</summary>
    /// <param name="command">A private copy of the proposed command. Never null.</param>
    /// <returns>The result for the caller that proposed the command.</returns>
    protected abstract TResult Apply(TCommand command);

    /// <summary>
    /// Writes a whole snapshot as JSON, with the same settings and checks as commands. The checks make several temporary copies of the
    /// state, so stream a large state yourself. Thread-safe.
    /// </summary>
    /// <typeparam name="TState">The state type. If you use a <see cref="JsonSerializerContext"/>, it must include this type.</typeparam>
    /// <param name="output">The snapshot stream.</param>
    /// <param name="state">The entire state. Use a record or a tuple for several values.</param>
    /// <exception cref="JsonException">The state does not survive a JSON round trip. Nothing was written.</exception>
    /// <exception cref="NotSupportedException">The serializer does not support the type.</exception>
    protected void WriteJson<TState>(Stream output, TState state)
    {
        ArgumentNullException.ThrowIfNull(output);
        var type = _commands.Options.GetTypeInfo<TState>();
        CommandJson.RejectPrivateSetters(typeof(TState), type.Options, []);
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(state, type);
        _ = CommandJson.ReadLossless(json, type);
        output.Write(json);
    }

    /// <summary>Reads a snapshot written by <see cref="WriteJson{TState}"/>. Collections get default comparers. Thread-safe.</summary>
    /// <typeparam name="TState">The type that was written.</typeparam>
    /// <param name="input">The snapshot stream, which is read to its end.</param>
    /// <returns>The entire state.</returns>
    /// <exception cref="JsonException">The snapshot does not match the type.</exception>
    /// <exception cref="NotSupportedException">The serializer does not support the type.</exception>
    protected TState ReadJson<TState>(Stream input)
    {
        ArgumentNullException.ThrowIfNull(input);
        return JsonSerializer.Deserialize(input, _commands.Options.GetTypeInfo<TState>())!;
    }

    /// <inheritdoc/>
    protected sealed override byte[] Apply(ReadOnlySpan<byte> command)
    {
        if (!command.StartsWith(Marker))
        {
            return EncodeError("The command was ignored because it was proposed as raw bytes. Use RaftGroup<TCommand, TResult>.");
        }

        TResult result = Apply(DecodeCommand(command[Marker.Length..]));
        try
        {
            return [Success, .. JsonSerializer.SerializeToUtf8Bytes(result, _results)];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The state is intact, so only the caller needs to know.
            return EncodeError($"The command was applied, but its result cannot be serialized: {e.Message}");
        }
    }

    /// <inheritdoc/>
    byte[] ITypedStateMachine.EncodeCommand(object command) =>
        command is TCommand typed
            ? EncodeCommand(typed)
            : throw new ArgumentException($"{GetType()} accepts {typeof(TCommand)} commands, not {command.GetType()}.", nameof(command));

    /// <inheritdoc/>
    object? ITypedStateMachine.DecodeResult(byte[] result) => DecodeResult(result);

    /// <inheritdoc/>
    RaftGroup ITypedStateMachine.CreateGroup(string name, RaftGroupOptions options, ILogger? logger) =>
        new RaftGroup<TCommand, TResult>(name, options, this, logger);

    internal byte[] EncodeCommand(TCommand command)
    {
        try
        {
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(command, _commands);
            _ = CommandJson.ReadLossless(json, _commands);
            return [.. Marker, .. json];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new ArgumentException($"{command!.GetType()} does not survive a JSON round trip: {e.Message}", nameof(command), e);
        }
    }

    internal TResult DecodeResult(byte[] result)
    {
        if (result is [Error, ..])
        {
            throw new InvalidOperationException(Encoding.UTF8.GetString(result.AsSpan(1)));
        }

        try
        {
            return CommandJson.ReadLossless(result.AsMemory(1), _results)!;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new InvalidOperationException($"The command was applied, but its result cannot be deserialized: {e.Message}", e);
        }
    }

    private static byte[] EncodeError(string message) => [Error, .. Encoding.UTF8.GetBytes(message)];

    private TCommand DecodeCommand(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, _commands)!;
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            // The proposer could read this command and will apply it. Skipping it here would silently fork the state.
            throw new InvalidDataException(
                $"A committed command uses a different version of {typeof(TCommand)}. Deploy a version that can read it. {e.Message}",
                e
            );
        }
    }
}
