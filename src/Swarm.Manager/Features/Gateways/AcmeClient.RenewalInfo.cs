// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Swarm.Manager;

// Renewal information (RFC 9773). Its requests need no account.
internal sealed partial class AcmeClient
{
    private const string RenewalInfoResource = "renewalInfo";

    /// <summary>Asks the CA when to renew a certificate.</summary>
    /// <exception cref="OperationCanceledException">
    /// The caller canceled the request. All other errors are returned in the result.
    /// </exception>
    public static async Task<RenewalInfo> GetRenewalInfoAsync(
        AcmeSettings settings,
        string certificateId,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        AcmeClient? client = null;
        try
        {
            client = new AcmeClient(settings, time, cancellationToken);
            return await client.GetRenewalInfoAsync(certificateId);
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            return new RenewalInfo
            {
                Error = Describe(e, settings.Url, time),
                RetryAfter = client?._retryAfter ?? default,
                IsTransient = e is HttpRequestException || client?._status >= HttpStatusCode.InternalServerError,
            };
        }
        finally
        {
            client?.Dispose();
        }
    }

    private static DateTimeOffset GetRequiredTime(JsonNode? node, string name) =>
        DateTimeOffset.Parse(GetRequiredString(node, name), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal).ToUniversalTime();

    private async Task<RenewalInfo> GetRenewalInfoAsync(string certificateId)
    {
        if ((string?)RequireSuccess(await GetAsync(_settings.Url)).Json[RenewalInfoResource] is not { } url)
        {
            return new RenewalInfo();
        }

        Response response = RequireSuccess(await GetAsync($"{url.TrimEnd('/')}/{certificateId}"));
        JsonNode info = response.Json;
        DateTimeOffset start = GetRequiredTime(info["suggestedWindow"], "start");
        DateTimeOffset end = GetRequiredTime(info["suggestedWindow"], "end");
        if (end <= start)
        {
            throw new JsonException("the suggested renewal window does not end after it starts");
        }

        return new RenewalInfo
        {
            Window = (start, end),
            Explanation = OneLine((string?)info["explanationURL"] ?? ""),
            RetryAfter = response.RetryAfter,
        };
    }
}
