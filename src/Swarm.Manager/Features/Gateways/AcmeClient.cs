// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter calls a CA over HTTPS.
using System.Buffers.Text;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Orders a single certificate using ACME (RFC 8555) and the HTTP-01 challenge. Not thread-safe.</summary>
/// <remarks>
/// A challenge response is just the token plus the account key's thumbprint, so any gateway that has the thumbprint can answer any
/// challenge.
/// </remarks>
internal sealed partial class AcmeClient : IDisposable
{
    private const string RateLimitReason = "rate-limit";

    /// <summary>The maximum allowed clock skew between this manager and the CA.</summary>
    public static readonly TimeSpan MaxClockSkew = TimeSpan.FromHours(1);

    private const int MaxRejectedNonces = 40;
    private const int MaxFailedReads = 8;
    private const int MaxFinalizeAttempts = 3;
    private const int MaxResponseBytes = 256 * 1024;
    private const int MaxDetail = 400;
    private const string ErrorPrefix = "urn:ietf:params:acme:error:";

    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromMinutes(1);

    // An order that waited longer between polls would run out of time, and its certificate would be lost.
    private static readonly TimeSpan MaxPollDelay = TimeSpan.FromMinutes(1);

    private readonly ECDsa _account = ECDsa.Create();
    private readonly AcmeSettings _settings;
    private readonly TimeProvider _time;
    private readonly HttpClient _http;
    private readonly CancellationToken _cancellation;
    private string _newNonce = "";
    private string? _nonce;
    private string? _accountUrl;
    private HttpStatusCode _status;
    private TimeSpan _retryAfter;

    private AcmeClient(AcmeSettings settings, TimeProvider time, CancellationToken cancellation)
    {
        _settings = settings;
        _time = time;
        _cancellation = cancellation;
        var tls = new SslClientAuthenticationOptions();
        if (settings.Root.Length > 0)
        {
            var policy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            policy.CustomTrustStore.ImportFromPem(settings.Root);
            tls.CertificateChainPolicy = policy;
        }

        var handler = new SendOnceHandler(new SocketsHttpHandler { AllowAutoRedirect = false, SslOptions = tls });
        _http = new HttpClient(handler) { MaxResponseContentBufferSize = MaxResponseBytes, Timeout = Timeout.InfiniteTimeSpan };
        _http.DefaultRequestHeaders.UserAgent.ParseAdd("swarm-acme");
    }

    /// <summary>Creates a PEM-encoded private key for an account.</summary>
    public static string CreateAccountKey()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return key.ExportPkcs8PrivateKeyPem();
    }

    /// <summary>Gets the thumbprint of an account key (RFC 7638).</summary>
    public static string GetThumbprint(string accountKey)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(accountKey);
        return Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(GetPublicKey(key).ToJsonString())));
    }

    /// <summary>Orders a certificate with a new key, registering the account with the CA if necessary.</summary>
    /// <exception cref="OperationCanceledException">
    /// The caller canceled the request. All other errors are returned in the result.
    /// </exception>
    public static async Task<AcmeResult> OrderAsync(
        AcmeSettings settings,
        string accountKey,
        string host,
        string? replaces,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        using var limit = new CancellationTokenSource(MaxDuration, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
        AcmeClient? client = null;
        try
        {
            client = new AcmeClient(settings, time, either.Token);
            client._account.ImportFromPem(accountKey);
            return new AcmeResult(await client.OrderAsync(host, replaces));
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            return new AcmeResult(
                "",
                Describe(e, settings.Url, time),
                client?._retryAfter ?? default,
                e is SwarmException { Reason: RateLimitReason }
            );
        }
        finally
        {
            client?.Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _http.Dispose();
        _account.Dispose();
    }

    private static string Describe(Exception error, string url, TimeProvider time)
    {
        string reason = OneLine(error.GetBaseException().Message);
        return error switch
        {
            SwarmException => error.Message,
            OperationCanceledException => $"the CA {url} did not complete the request within {MaxDuration.TotalMinutes:0} minutes",
            HttpRequestException when reason.Contains(nameof(X509ChainStatusFlags.NotTimeValid), StringComparison.Ordinal) =>
                $"the certificate of the CA {url} is not valid at {time.GetUtcNow():u}, according to the leader's clock. "
                    + "Check the managers' clocks",
            HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
                $"the leader does not trust the CA {url}: {reason}. "
                    + "Set its root certificate with 'swarmctl cluster update --acme-root FILE'",
            HttpRequestException => $"the leader cannot reach the CA {url}: {reason}. Allow connections from all managers to this address",
            _ => $"the CA {url} returned an invalid response: {reason}. Check 'swarmctl cluster update --acme-url'",
        };
    }

    // Member order affects the thumbprint.
    private static JsonObject GetPublicKey(ECDsa key)
    {
        ECPoint point = key.ExportParameters(includePrivateParameters: false).Q;
        return new JsonObject
        {
            ["crv"] = "P-256",
            ["kty"] = "EC",
            ["x"] = Base64Url.EncodeToString(point.X),
            ["y"] = Base64Url.EncodeToString(point.Y),
        };
    }

    private static string GetRequiredString(JsonNode? node, string name) =>
        (string?)node?[name] ?? throw new JsonException($"'{name}' is missing");

    private static string OneLine(string text) => UntrustedText.Sanitize(text[..Math.Min(text.Length, MaxDetail)]).TrimEnd('.', ' ');

    private static string Detail(JsonNode? problem) => OneLine((string?)problem?["detail"] ?? "no reason given");

    private static SwarmException Failure(string message) => new(SwarmErrorCode.Unavailable, message);

    private async Task<string> OrderAsync(string host, string? replaces)
    {
        Response first = await GetAsync(_settings.Url);

        // With a skewed clock, every new certificate would look due for renewal, exhausting the CA's rate limits.
        if (first.Date is { } date && (date - _time.GetUtcNow()).Duration() > MaxClockSkew)
        {
            throw Failure(
                $"the leader's clock shows {_time.GetUtcNow():u}, but the CA's clock shows {date:u}. Correct the managers' clocks"
            );
        }

        JsonNode directory = RequireSuccess(first).Json;
        _newNonce = GetRequiredString(directory, "newNonce");
        await RegisterAsync(GetRequiredString(directory, "newAccount"));
        Response created = await CreateOrderAsync(
            GetRequiredString(directory, "newOrder"),
            host,
            directory[RenewalInfoResource] is null ? null : replaces
        );
        string orderUrl = created.Location;
        foreach (JsonNode? authorization in created.Json["authorizations"]?.AsArray() ?? [])
        {
            await AuthorizeAsync((string)authorization!, host);
        }

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(new X500DistinguishedName(""), key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        request.CertificateExtensions.Add(names.Build(critical: true));
        JsonNode order = await PollAsync(orderUrl, "pending");
        await FinalizeAsync(orderUrl, GetRequiredString(order, "finalize"), Base64Url.EncodeToString(request.CreateSigningRequest()));
        order = await RetryAsync(() => PollAsync(orderUrl, "processing", "ready"));
        return GetRequiredString(order, "status") == "valid"
            ? $"{(await RetryAsync(() => PostAsync(GetRequiredString(order, "certificate"), null))).Body.TrimEnd()}\n{key.ExportPkcs8PrivateKeyPem()}\n"
            : throw Failure($"the CA did not issue the certificate: {Detail(order["error"])}");
    }

    // Naming the replaced certificate can exempt the order from rate limits. The CA refuses that if another order already named it, or if
    // another account requested it, so order without it then.
    private async Task<Response> CreateOrderAsync(string url, string host, string? replaces)
    {
        var order = new JsonObject { ["identifiers"] = new JsonArray(new JsonObject { ["type"] = "dns", ["value"] = host }) };
        if (replaces is null)
        {
            return await PostAsync(url, order);
        }

        try
        {
            order["replaces"] = replaces;
            return await PostAsync(url, order);
        }
        catch (SwarmException e) when (e.Reason != RateLimitReason && _retryAfter <= TimeSpan.Zero)
        {
            return await CreateOrderAsync(url, host, replaces: null);
        }
    }

    // If the response is lost, only the order status shows whether the CA accepted the request. Check it after a rejection too, since that
    // may come from a proxy or from an earlier attempt that arrived late and succeeded.
    private async Task FinalizeAsync(string orderUrl, string url, string csr)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await WaitToPollAsync(await PostAsync(url, new JsonObject { ["csr"] = csr }));
                return;
            }
            catch (Exception e) when (e is HttpRequestException || (e is SwarmException && _retryAfter <= TimeSpan.Zero))
            {
                bool isLost = e is HttpRequestException;
                string status = GetRequiredString(await RetryAsync(() => PollAsync(orderUrl)), "status");
                if (status is "processing" or "valid" || (isLost && status != "ready"))
                {
                    return;
                }

                if (!isLost || attempt == MaxFinalizeAttempts)
                {
                    throw;
                }
            }
        }
    }

    // The certificate already counts against the CA's rate limits, so don't lose it to a transient failure.
    private async Task<T> RetryAsync<T>(Func<Task<T>> read)
    {
        var delay = new ExponentialBackoff(_time, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(20));
        for (int failed = 0; ; failed++)
        {
            try
            {
                return await read();
            }
            catch (Exception e)
                when (e is HttpRequestException or SwarmException or JsonException && failed < MaxFailedReads && _retryAfter < MaxDuration)
            {
                TimeSpan wait = delay.Next();
                await Task.Delay(_retryAfter > wait ? _retryAfter : wait, _time, _cancellation);
            }
        }
    }

    private async Task RegisterAsync(string url)
    {
        JsonArray GetContacts() =>
            _settings.Contact.Length > 0 ? new JsonArray((JsonNode)("mailto:" + _settings.Contact)) : new JsonArray();

        Response account = await PostAsync(url, new JsonObject { ["termsOfServiceAgreed"] = true, ["contact"] = GetContacts() });
        _accountUrl = account.Location;

        // The CA ignores the contact if the account already exists.
        if (
            account.Status == HttpStatusCode.OK
            && _settings.Contact.Length > 0
            && !JsonNode.DeepEquals(account.Json["contact"], GetContacts())
        )
        {
            await PostAsync(_accountUrl, new JsonObject { ["contact"] = GetContacts() });
        }
    }

    private async Task AuthorizeAsync(string url, string host)
    {
        static JsonNode? FindChallenge(JsonNode authorization) =>
            authorization["challenges"]?.AsArray().FirstOrDefault(static c => (string?)c?["type"] == "http-01");

        JsonNode authorization = (await PostAsync(url, null)).Json;
        if (GetRequiredString(authorization, "status") == "pending")
        {
            JsonNode challenge = FindChallenge(authorization)
                ?? throw Failure("the CA does not offer the HTTP-01 challenge. Use a different CA or your own certificate");
            if (GetRequiredString(challenge, "status") == "pending")
            {
                await WaitToPollAsync(await PostAsync(GetRequiredString(challenge, "url"), new JsonObject()));
            }

            authorization = await PollAsync(url, "pending");
        }

        if (GetRequiredString(authorization, "status") != "valid")
        {
            JsonNode? problem = FindChallenge(authorization)?["error"];
            throw Failure(
                (string?)problem?["type"] == ErrorPrefix + "caa"
                    ? $"the CAA records for {host} do not allow this CA: {Detail(problem)}"
                    : $"{host} does not point to a gateway of this cluster. The CA reported: {Detail(problem)}. "
                        + "Check that all of its DNS records point to running gateways and that port 80 is open on them"
            );
        }
    }

    private async Task<JsonNode> PollAsync(string url, params string[] waiting)
    {
        var delay = new ExponentialBackoff(_time, TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(3));
        while (true)
        {
            Response response = await PostAsync(url, null);
            JsonNode state = response.Json;
            if (!waiting.Contains(GetRequiredString(state, "status")))
            {
                return state;
            }

            await WaitToPollAsync(response, delay.Next());
        }
    }

    private Task WaitToPollAsync(Response last, TimeSpan atLeast = default) =>
        Task.Delay(TimeSpan.FromTicks(Math.Clamp(last.RetryAfter.Ticks, atLeast.Ticks, MaxPollDelay.Ticks)), _time, _cancellation);

    private async Task<Response> GetAsync(string url)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, url);
        return await SendAsync(request);
    }

    // A null payload makes this a POST-as-GET (RFC 8555, section 6.3).
    private async Task<Response> PostAsync(string url, JsonObject? payload)
    {
        for (int rejected = 0; ; rejected++)
        {
            if (_nonce is null)
            {
                using var head = new HttpRequestMessage(HttpMethod.Head, _newNonce);
                RequireSuccess(await SendAsync(head));
            }

            using var request = new HttpRequestMessage(HttpMethod.Post, url) { Content = new StringContent(Sign(url, payload)) };
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/jose+json");
            Response response = await SendAsync(request);
            if (rejected == MaxRejectedNonces || (string?)response.Problem?["type"] != ErrorPrefix + "badNonce")
            {
                return RequireSuccess(response);
            }
        }
    }

    private string Sign(string url, JsonObject? payload)
    {
        static string Encode(JsonObject? json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json?.ToJsonString() ?? ""));

        var header = new JsonObject
        {
            ["alg"] = "ES256",
            ["nonce"] = _nonce,
            ["url"] = url,
        };
        header.Add(_accountUrl is null ? "jwk" : "kid", _accountUrl is null ? GetPublicKey(_account) : (JsonNode)_accountUrl);
        string first = Encode(header);
        string second = Encode(payload);
        byte[] signature = _account.SignData(Encoding.ASCII.GetBytes($"{first}.{second}"), HashAlgorithmName.SHA256);
        return new JsonObject
        {
            ["protected"] = first,
            ["payload"] = second,
            ["signature"] = Base64Url.EncodeToString(signature),
        }.ToJsonString();
    }

    private async Task<Response> SendAsync(HttpRequestMessage request)
    {
        using HttpResponseMessage response = await SendWithTimeoutAsync(request);
        HttpResponseHeaders headers = response.Headers;
        _nonce = headers.TryGetValues("Replay-Nonce", out IEnumerable<string>? nonces) ? nonces.First() : null;
        TimeSpan retryAfter = headers.RetryAfter?.Delta ?? (headers.RetryAfter?.Date - (headers.Date ?? _time.GetUtcNow())) ?? default;
        _status = response.StatusCode;
        _retryAfter = response.IsSuccessStatusCode ? default : retryAfter;
        string body = await response.Content.ReadAsStringAsync(_cancellation);
        bool isProblem = response.Content.Headers.ContentType?.MediaType == "application/problem+json" && body.Length > 0;
        return new Response(response.StatusCode, body, headers.Location, headers.Date, retryAfter, isProblem ? JsonNode.Parse(body) : null);
    }

    // A connection can hang silently, so time out early enough to retry.
    private async Task<HttpResponseMessage> SendWithTimeoutAsync(HttpRequestMessage request)
    {
        using var limit = new CancellationTokenSource(ResponseTimeout, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _cancellation);
        try
        {
            return await _http.SendAsync(request, either.Token);
        }
        catch (OperationCanceledException) when (!_cancellation.IsCancellationRequested)
        {
            throw new HttpRequestException($"no response within {ResponseTimeout.TotalSeconds:0} seconds");
        }
        catch (SocketException e)
        {
            // HttpClient does not wrap the exception when a new connection is reset immediately.
            throw new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }
    }

    private Response RequireSuccess(Response response)
    {
        if ((int)response.Status is >= 200 and < 300)
        {
            return response;
        }

        string detail = Detail(response.Problem);
        if ((string?)response.Problem?["type"] == ErrorPrefix + "rateLimited" || response.Status == HttpStatusCode.TooManyRequests)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"a CA rate limit was reached: {detail}") { Reason = RateLimitReason };
        }

        throw Failure($"the CA {_settings.Url} rejected the request with status {(int)response.Status}: {detail}");
    }

    private sealed record Response(
        HttpStatusCode Status,
        string Body,
        Uri? LocationHeader,
        DateTimeOffset? Date,
        TimeSpan RetryAfter,
        JsonNode? Problem
    )
    {
        public JsonNode Json => JsonNode.Parse(Body) ?? throw new JsonException("the body is empty");

        public string Location => LocationHeader?.OriginalString ?? throw new JsonException("the Location header is missing");
    }
}
