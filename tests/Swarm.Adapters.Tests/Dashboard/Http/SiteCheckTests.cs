// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http;
using Swarm.Dashboard.Http;

namespace Swarm.Dashboard.Tests.Http;

public sealed class SiteCheckTests
{
    [Theory]
    [InlineData("same-origin", "https://swarm.example", true)]
    [InlineData("none", "", true)]
    [InlineData("cross-site", "https://other.example", false)]
    [InlineData("same-site", "https://blog.example", false)]
    [InlineData("", "http://swarm.example:4280", true)]
    [InlineData("", "http://SWARM.example:4280", true)]
    [InlineData("", "http://swarm.example", false)]
    [InlineData("", "http://other.example:4280", false)]
    [InlineData("", "null", false)]
    [InlineData("", "", true)]
    public void FindProblem_Headers_RejectOtherSites(string site, string origin, bool isAllowed)
    {
        HttpRequest request = new DefaultHttpContext().Request;
        request.Host = new HostString("swarm.example", 4280);
        AddHeader(request, "Sec-Fetch-Site", site);
        AddHeader(request, "Origin", origin);

        Assert.Equal(isAllowed, SiteCheck.FindProblem(request) is null);
    }

    // Browsers omit the scheme's default port. The proxy may use a different scheme for its own requests.
    [Theory]
    [InlineData("https://swarm.example", true)]
    [InlineData("http://swarm.example", true)]
    [InlineData("https://swarm.example:8443", false)]
    public void FindProblem_HostWithoutAPort_HasTheDefaultPort(string origin, bool isAllowed)
    {
        HttpRequest request = new DefaultHttpContext().Request;
        request.Host = new HostString("swarm.example");
        AddHeader(request, "Origin", origin);

        Assert.Equal(isAllowed, SiteCheck.FindProblem(request) is null);
    }

    // Tools that serve their own web UI forward the browser's language.
    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void IsCrossSiteRequest_NameWithADot_NeedsAClientCertificate(bool hasCertificate, bool isRejected)
    {
        using var key = ECDsa.Create();
        using X509Certificate2 certificate = new CertificateRequest("CN=client", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UnixEpoch,
            DateTimeOffset.UnixEpoch.AddYears(1)
        );
        var http = new DefaultHttpContext();
        http.Connection.LocalIpAddress = IPAddress.Loopback;
        http.Connection.ClientCertificate = hasCertificate ? certificate : null;
        http.Request.Host = new HostString("manager.example.com", 2376);
        AddHeader(http.Request, "Accept-Language", "en");

        Assert.Equal(isRejected, SiteCheck.IsCrossSiteRequest(http));
    }

    private static void AddHeader(HttpRequest request, string name, string value)
    {
        if (value.Length > 0)
        {
            request.Headers[name] = value;
        }
    }
}
