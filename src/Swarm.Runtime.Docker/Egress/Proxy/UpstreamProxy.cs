// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>The HTTP proxy through which the node itself reaches a destination.</summary>
internal sealed class UpstreamProxy(Uri address, NetworkCredential? credential)
{
    public EndPoint EndPoint { get; } = new DnsEndPoint(address.IdnHost, address.Port);

    public bool HasCredentials => credential is { UserName.Length: > 0 };

    /// <summary>Returns the proxy for a destination, or null to connect directly.</summary>
    /// <exception cref="ProxyException">The proxy's protocol is not supported.</exception>
    public static UpstreamProxy? Find(IWebProxy settings, Destination destination, bool isTunnel)
    {
        string scheme = isTunnel && destination.Port != Destination.HttpPort ? Uri.UriSchemeHttps : Uri.UriSchemeHttp;
        if (!Uri.TryCreate($"{scheme}://{destination}/", UriKind.Absolute, out Uri? target))
        {
            throw ProxyException.Invalid("the host name is invalid");
        }

        if (target.IsLoopback || settings.IsBypassed(target) || settings.GetProxy(target) is not { } proxy)
        {
            return null;
        }

        return proxy.Scheme == Uri.UriSchemeHttp
            ? new UpstreamProxy(proxy, settings.Credentials?.GetCredential(proxy, "Basic"))
            : throw ProxyException.Failed($"the node's own proxy uses {proxy.Scheme}, but only an http:// proxy is supported");
    }

    public void Authorize(HttpHead request)
    {
        if (HasCredentials)
        {
            string user = credential!.Domain.Length > 0 ? $"{credential.Domain}\\{credential.UserName}" : credential.UserName;
            request.Set("Proxy-Authorization", "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{credential.Password}")));
        }
    }
}
