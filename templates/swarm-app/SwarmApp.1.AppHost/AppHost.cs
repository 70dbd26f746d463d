var builder = DistributedApplication.CreateBuilder(args);

// Starts app-1, app-2 and app-3 as one cluster. Stop one of them in the dashboard, and see how its work moves.
builder.AddSwarmPeers<Projects.App>("app", configure: host => host.WithHttpHealthCheck("/health/ready"));
builder.Build().Run();
