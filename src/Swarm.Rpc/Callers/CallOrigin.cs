// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The tool and user on whose behalf a call is made. Both are self-reported in call metadata, so they never replace the caller's
/// authenticated identity.
/// </summary>
/// <param name="Tool">The tool name, such as "dashboard", or an empty string.</param>
/// <param name="User">The user name within the tool, or an empty string.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CallOrigin(string Tool, string User = "")
{
    private const string ToolHeader = "swarm-tool";
    private const string UserHeader = "swarm-user";
    private const int MaxLength = 64;

    /// <summary>Reads the origin of a call.</summary>
    public static CallOrigin Read(Metadata headers) => new(Read(headers, ToolHeader), Read(headers, UserHeader));

    /// <summary>
    /// Sanitizes a caller-supplied name for display by truncating it and removing characters such as line breaks and parentheses.
    /// </summary>
    public static string Clean(string name) =>
        string.Concat(
                name.Where(static c => char.IsLetterOrDigit(c) || c is ' ' or '.' or '-' or '_' or '@' or '+' or '\\').Take(MaxLength)
            )
            .Trim();

    /// <summary>Creates an invoker that adds this origin to every call.</summary>
    public CallInvoker AddTo(CallInvoker invoker) =>
        invoker.Intercept(headers =>
        {
            var all = new Metadata { { ToolHeader, Uri.EscapeDataString(Clean(Tool)) }, { UserHeader, Uri.EscapeDataString(Clean(User)) } };
            foreach (Metadata.Entry entry in headers)
            {
                all.Add(entry);
            }

            return all;
        });

    private static string Read(Metadata headers, string name) => Clean(Uri.UnescapeDataString(headers.GetValue(name) ?? ""));
}
