// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The tool and the user for which a program makes a call. The program sends both as metadata. They are only as reliable as this program,
/// so they never replace its identity.
/// </summary>
/// <param name="Tool">The tool, for example "dashboard". Empty if there is none.</param>
/// <param name="User">The name of the user in this tool. Empty if there is none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CallOrigin(string Tool, string User = "")
{
    private const string ToolHeader = "swarm-tool";
    private const string UserHeader = "swarm-user";
    private const int MaxLength = 64;

    /// <summary>Reads the origin of a call.</summary>
    public static CallOrigin Read(Metadata headers) => new(Read(headers, ToolHeader), Read(headers, UserHeader));

    /// <summary>Makes a name of another program safe for people: it is short, and cannot end a line or a remark in parentheses.</summary>
    public static string Clean(string name) =>
        string.Concat(
                name.Where(static c => char.IsLetterOrDigit(c) || c is ' ' or '.' or '-' or '_' or '@' or '+' or '\\').Take(MaxLength)
            )
            .Trim();

    /// <summary>Creates an invoker whose calls have this origin.</summary>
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
