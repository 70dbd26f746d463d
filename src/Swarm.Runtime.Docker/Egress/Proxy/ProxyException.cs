// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;
using Reason = Swarm.Api.Ext.EgressRefusal.Types.Reason;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>Ends a proxied connection. The program sees the message, so it must not reveal anything about the node's network.</summary>
#pragma warning disable CA1032, CA1064, RCS1194 // It never leaves the proxy.
internal sealed class ProxyException(HttpStatusCode status, string message, Reason? refusal = null) : Exception(message)
{
    /// <summary>Gets why the proxy refused, or null if it tried and failed.</summary>
    public Reason? Refusal => refusal;

    public static ProxyException Refused(Reason reason, string message) => new(HttpStatusCode.Forbidden, message, reason);

    public static ProxyException Invalid(string message) => new(HttpStatusCode.BadRequest, message, Reason.InvalidRequest);

    public static ProxyException Failed(string message) => new(HttpStatusCode.BadGateway, message);

    // Most clients show only the status line of a failed CONNECT, so the message is also the reason phrase.
    public byte[] ToResponse()
    {
        string text = $"Sandbox proxy: {Message}";
        return Encoding.ASCII.GetBytes(
            $"HTTP/1.1 {(int)status} {text}\r\nContent-Type: text/plain\r\nContent-Length: {text.Length + 1}\r\nConnection: close\r\n\r\n{text}\n"
        );
    }
}
