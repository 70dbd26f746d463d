// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.DashboardPage.Tests.Simulation;

/// <summary>The services of a large web shop: 2,000 tasks on 50 nodes.</summary>
internal static class Shop
{
    /// <summary>The number of nodes that the services are sized for.</summary>
    public const int Nodes = 50;

    /// <summary>The number of running tasks on <see cref="Nodes"/> nodes.</summary>
    public const int Tasks = 2000;

    private const string StackLabel = "com.docker.stack.namespace";

    private static readonly (string Name, string Image, int Replicas)[] Replicated =
    [
        ("shop_web", "nginx:1.29", 160),
        ("shop_api", "shop/api:4.2", 240),
        ("shop_cart", "shop/cart:4.2", 120),
        ("shop_search", "shop/search:2.9", 160),
        ("shop_images", "shop/images:1.4", 120),
        ("shop_checkout", "shop/checkout:4.2", 80),
        ("shop_payments", "shop/payments:3.1", 60),
        ("shop_mail", "shop/mail:1.8", 40),
        ("shop_queue", "rabbitmq:4.1", 12),
        ("shop_cache", "redis:8.2", 48),
        ("shop_database", "postgres:18.1", 10),
        ("reports_worker", "shop/reports:1.2", 150),
        ("reports_web", "shop/reports-web:1.2", 30),
        ("media_encoder", "shop/encoder:0.9", 200),
        ("media_thumbnails", "shop/thumbnails:0.9", 140),
        ("media_store", "minio:2026.9", 16),
        ("chat_server", "shop/chat:2.0", 110),
        ("chat_presence", "shop/presence:2.0", 64),
        ("warehouse", "shop/warehouse:2.3", 90),
    ];

    private static readonly (string Name, string Image)[] Global =
    [
        ("gateway", "traefik:3.6"),
        ("log-shipper", "fluent-bit:4.1"),
        ("node-metrics", "node-exporter:1.10"),
    ];

    /// <summary>Gets the healthy services.</summary>
    public static IEnumerable<ServiceBuilder> Services =>
        [
            .. Replicated.Select(static s =>
                WithStack(
                    ServiceBuilder.Replicated(s.Name, s.Replicas).Image(s.Image).Update(parallelism: 10, delay: TimeSpan.FromSeconds(1)),
                    s.Name
                )
            ),
            .. Global.Select(static s => ServiceBuilder.Global(s.Name).Image(s.Image)),
        ];

    /// <summary>Gets two broken services: one is in a crash loop, and the other needs more memory than any node has.</summary>
    public static IEnumerable<ServiceBuilder> Problems =>
        [
            ServiceBuilder
                .Replicated("billing", 1)
                .Image("shop/billing" + SimulatedContainers.BrokenTag)
                .RestartAlways(TimeSpan.FromSeconds(10)),
            ServiceBuilder.Replicated("forecast", 1).Image("shop/forecast:1.0").Reserve(memory: "64g"),
        ];

    private static ServiceBuilder WithStack(ServiceBuilder service, string name) =>
        name.IndexOf('_', StringComparison.Ordinal) is > 0 and var end ? service.Label(StackLabel, name[..end]) : service;
}
