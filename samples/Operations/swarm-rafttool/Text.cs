// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Swarm.Api.Ext;

namespace Swarm.Samples.RaftTool;

/// <summary>Formats messages using the standard Protobuf JSON mapping.</summary>
internal static class Text
{
    private static readonly JsonFormatter Formatter = new(
        JsonFormatter.Settings.Default.WithIndentation().WithTypeRegistry(TypeRegistry.FromMessages(ProcessSpec.Descriptor))
    );

    /// <summary>Formats a message as JSON.</summary>
    /// <param name="message">The message to format.</param>
    /// <returns>The indented JSON.</returns>
    public static string Of(IMessage message)
    {
        try
        {
            return Formatter.Format(message);
        }
        catch (InvalidOperationException)
        {
            // The payload type is executor-specific, so fall back to printing its raw bytes.
            return JsonFormatter.ToDiagnosticString(message);
        }
    }
}
