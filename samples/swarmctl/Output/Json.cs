// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Writes messages using the standard Protobuf JSON mapping.</summary>
internal static class Json
{
    private static readonly JsonFormatter.Settings _settings = JsonFormatter.Settings.Default.WithTypeRegistry(
        TypeRegistry.FromMessages(ProcessSpec.Descriptor)
    );

    private static readonly JsonFormatter _formatter = new(_settings.WithIndentation());
    private static readonly JsonFormatter _lineFormatter = new(_settings);

    /// <summary>Writes a message as indented JSON.</summary>
    /// <param name="message">The message to write.</param>
    public static void Write(TextWriter output, IMessage message) => output.WriteLine(Format(message));

    /// <summary>Writes messages as a JSON array.</summary>
    /// <param name="messages">The messages to write.</param>
    public static void Write(TextWriter output, IEnumerable<IMessage> messages) =>
        output.WriteLine("[" + string.Join(",\n", messages.Select(Format)) + "]");

    /// <summary>Formats a message as single-line JSON.</summary>
    /// <param name="message">The message to format.</param>
    /// <returns>The JSON text.</returns>
    public static string FormatLine(IMessage message) => FormatWith(_lineFormatter, message);

    private static string Format(IMessage message) => FormatWith(_formatter, message);

    private static string FormatWith(JsonFormatter formatter, IMessage message)
    {
        try
        {
            return formatter.Format(message);
        }
        catch (InvalidOperationException e)
        {
            // The message has an executor-specific payload whose type isn't registered.
            throw new SwarmException(SwarmErrorCode.Unimplemented, "cannot format this object as JSON: " + e.Message, e);
        }
    }
}
