// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Load.Calibrate;

/// <summary>
/// Measures sequential, blocking 128-byte round trips over TLS 1.3 on loopback, the lower bound for a request and its response.
/// </summary>
internal static class TlsLoop
{
    private const int Bytes = 128;

    public static void Print(TimeSpan time)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=calibrate", key, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(
            DateTimeOffset.UtcNow.AddMinutes(-5),
            DateTimeOffset.UtcNow.AddHours(1)
        );
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var server = new Thread(() => Echo(listener, certificate));
        server.Start();
        using (var client = new TcpClient { NoDelay = true })
        {
            client.Connect((IPEndPoint)listener.LocalEndpoint);

            // The server is another thread in this process, so skip certificate validation.
            using var stream = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, static (_, _, _, _) => true);
            stream.AuthenticateAsClient("calibrate");
            byte[] message = new byte[Bytes];
            Row.Measure("loopback TLS, 128 bytes there and back", time, () =>
            {
                stream.Write(message);
                stream.ReadExactly(message);
            });
        }

        server.Join();
    }

    private static void Echo(TcpListener listener, X509Certificate2 certificate)
    {
        using TcpClient caller = listener.AcceptTcpClient();
        caller.NoDelay = true;
        using var stream = new SslStream(caller.GetStream(), leaveInnerStreamOpen: false);
        stream.AuthenticateAsServer(certificate);
        byte[] message = new byte[Bytes];
        while (stream.ReadAtLeast(message, Bytes, throwOnEndOfStream: false) == Bytes)
        {
            stream.Write(message);
        }
    }
}
